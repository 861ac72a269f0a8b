<?xml version="1.0" encoding="UTF-8"?>
<!--
  Java's Avro library, with which the tests of crates/core/schema compare our verdicts, texts and data.
  tests/foreign/setup.sh copies the jars to target/foreign/avro-jars/libs. Nothing is compiled here.
-->
<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>ottla.tests</groupId>
  <artifactId>avro</artifactId>
  <version>1</version>
  <packaging>pom</packaging>

  <properties>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
  </properties>

  <dependencies>
    <dependency>
      <groupId>org.apache.avro</groupId>
      <artifactId>avro</artifactId>
      <!-- 1.12.2 refuses {"type": "NAME"} for a named type, which this release and Ottla accept. -->
      <version>1.12.0</version>
    </dependency>
  </dependencies>
</project>
