<?xml version="1.0" encoding="UTF-8"?>
<!--
  The broker of another release of Apache Kafka, for mixed clusters. tests/foreign/setup.sh sets kafka.version, and
  copies the jars to target/foreign/kafka-VERSION/libs. Nothing is compiled here.
-->
<project>
  <modelVersion>4.0.0</modelVersion>
  <groupId>ottla.tests</groupId>
  <artifactId>kafka-release</artifactId>
  <version>1</version>
  <packaging>pom</packaging>

  <properties>
    <log4j.version>2.26.1</log4j.version>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
  </properties>

  <dependencyManagement>
    <dependencies>
      <!-- Kafka is built against SLF4J 1.7; other dependencies ask for 2.0, which would not find log4j-slf4j-impl. -->
      <dependency>
        <groupId>org.slf4j</groupId>
        <artifactId>slf4j-api</artifactId>
        <version>1.7.36</version>
      </dependency>
    </dependencies>
  </dependencyManagement>

  <dependencies>
    <dependency>
      <groupId>org.apache.kafka</groupId>
      <artifactId>kafka_2.13</artifactId>
      <version>${kafka.version}</version>
    </dependency>
    <!-- Kafka's archive adds a logger to its poms. Releases before 4.0 call it through the API of Log4j 1. -->
    <dependency>
      <groupId>org.apache.logging.log4j</groupId>
      <artifactId>log4j-slf4j-impl</artifactId>
      <version>${log4j.version}</version>
    </dependency>
    <dependency>
      <groupId>org.apache.logging.log4j</groupId>
      <artifactId>log4j-core</artifactId>
      <version>${log4j.version}</version>
    </dependency>
    <dependency>
      <groupId>org.apache.logging.log4j</groupId>
      <artifactId>log4j-1.2-api</artifactId>
      <version>${log4j.version}</version>
    </dependency>
  </dependencies>
</project>
