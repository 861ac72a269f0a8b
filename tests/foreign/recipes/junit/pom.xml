<?xml version="1.0" encoding="UTF-8"?>
<!--
  JUnit with its launcher, as one jar from Maven Central: tests/foreign/setup.sh copies it to target/foreign/junit/libs.
  Nothing is compiled here.
-->
<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>ottla.tests</groupId>
  <artifactId>junit</artifactId>
  <version>1</version>
  <packaging>pom</packaging>

  <dependencies>
    <dependency>
      <groupId>org.junit.platform</groupId>
      <artifactId>junit-platform-console-standalone</artifactId>
      <version>6.1.3</version>
    </dependency>
  </dependencies>
</project>
