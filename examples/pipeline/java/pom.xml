<project xmlns="http://maven.apache.org/POM/4.0.0">
  <!-- Only a list of jars, for ../fetch. Each profile is a class path of its own, because Kafka
       and Samza need different versions of Scala. -->
  <modelVersion>4.0.0</modelVersion>
  <groupId>grapevine.examples</groupId>
  <artifactId>pipeline</artifactId>
  <version>1</version>
  <dependencies>
    <dependency>
      <groupId>org.slf4j</groupId>
      <artifactId>slf4j-simple</artifactId>
      <version>1.7.36</version>
    </dependency>
  </dependencies>
  <profiles>
    <profile>
      <id>servers</id>
      <dependencies>
        <!-- 3.9 is the last Kafka that uses ZooKeeper. It brings ZooKeeper 3.8.4. -->
        <dependency>
          <groupId>org.apache.kafka</groupId>
          <artifactId>kafka_2.13</artifactId>
          <version>3.9.2</version>
        </dependency>
      </dependencies>
    </profile>
    <profile>
      <id>samza</id>
      <dependencies>
        <dependency>
          <groupId>org.apache.samza</groupId>
          <artifactId>samza-kafka_2.12</artifactId>
          <version>1.8.0</version>
          <exclusions>
            <!-- With a second binding of SLF4J there would be no log. -->
            <exclusion>
              <groupId>org.slf4j</groupId>
              <artifactId>slf4j-log4j12</artifactId>
            </exclusion>
          </exclusions>
        </dependency>
      </dependencies>
    </profile>
  </profiles>
</project>
