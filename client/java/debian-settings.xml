<?xml version="1.0" encoding="UTF-8"?>
<!-- Builds without a network, from the Maven repository that Debian's packages install. -->
<settings xmlns="http://maven.apache.org/SETTINGS/1.0.0">
  <mirrors>
    <mirror>
      <id>debian</id>
      <mirrorOf>*</mirrorOf>
      <url>file:///usr/share/maven-repo</url>
    </mirror>
  </mirrors>

  <profiles>
    <profile>
      <id>debian</id>
      <activation>
        <activeByDefault>true</activeByDefault>
      </activation>
      <properties>
        <jackson.version>2.x</jackson.version>
        <junit.version>debian</junit.version>
        <okhttp.version>debian</okhttp.version>
        <surefire.version>2.22.3</surefire.version>
      </properties>
      <!-- Debian's repository contains no checksums. -->
      <repositories>
        <repository>
          <id>central</id>
          <url>file:///usr/share/maven-repo</url>
          <releases><checksumPolicy>ignore</checksumPolicy></releases>
        </repository>
      </repositories>
      <pluginRepositories>
        <pluginRepository>
          <id>central</id>
          <url>file:///usr/share/maven-repo</url>
          <releases><checksumPolicy>ignore</checksumPolicy></releases>
        </pluginRepository>
      </pluginRepositories>
    </profile>
  </profiles>

  <!-- Debian patches its artifacts, so keep them apart from those of Maven Central. -->
  <localRepository>${user.home}/.m2/debian-repository</localRepository>
</settings>
