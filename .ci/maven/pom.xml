<?xml version="1.0" encoding="UTF-8"?>
<!-- .ci/scripts copies the jar's project and the applications that use it beside this file, and compiles them. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>ottla.tests</groupId>
  <artifactId>lint</artifactId>
  <version>1</version>
  <packaging>pom</packaging>

  <modules>
    <module>java</module>
    <module>junit</module>
    <module>spring</module>
  </modules>
</project>
