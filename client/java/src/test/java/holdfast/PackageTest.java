package holdfast;

import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Follows the installation steps of README.md outside the checkout, with Debian's Maven repository. */
class PackageTest extends ServerTestBase {
    private static final String APPLICATION = """
            <project>
              <modelVersion>4.0.0</modelVersion>
              <groupId>example</groupId><artifactId>app</artifactId><version>1</version>
              <properties><maven.compiler.release>17</maven.compiler.release></properties>
              <dependencies>%s</dependencies>
              <dependencyManagement><dependencies><dependency>
                <groupId>com.fasterxml.jackson.core</groupId><artifactId>jackson-core</artifactId>
                <version>2.x</version>
              </dependency></dependencies></dependencyManagement>
            </project>
            """;
    private static final String SCRIPT = """
            # Unlike MAVEN_OPTS, this variable also reaches the javadoc process.
            export JAVA_TOOL_OPTIONS='-XX:TieredStopAtLevel=1 -XX:+UseSerialGC' GIT_CONFIG_GLOBAL=/dev/null
            top=$PWD
            mvn() {
              command mvn -B -q -s "$top/clone/client/java/debian-settings.xml" "$@" \\
                -Dmaven.repo.local="$top/repository"
            }
            mkdir -p origin/client/java
            cp -r "$1/pom.xml" "$1/debian-settings.xml" "$1/src" origin/client/java
            git init -q origin
            git -C origin add .
            git -C origin -c user.name=test -c user.email=test@example.com commit -q -m SDK
            git clone -q "file://$top/origin" clone
            (cd clone && eval "$2")
            mvn org.apache.maven.plugins:maven-compiler-plugin:3.10.1:compile
            jars='clone/client/java/target/*:/usr/share/java/jackson-core.jar'
            java -cp "target/classes:$jars" Example
            """;

    @TempDir
    Path directory;

    @Test
    @Timeout(360)
    void anApplicationUsesTheJarsThatACloneInstalls() throws Exception {
        assumeTrue(Files.exists(Path.of("/usr/share/maven-repo")), "Debian's Maven repository is missing");
        Files.writeString(directory.resolve("pom.xml"), APPLICATION.formatted(readmeBlock("xml")));
        Files.writeString(Files.createDirectories(directory.resolve("src/main/java")).resolve("Example.java"),
                readmeBlock("java").replace("127.0.0.1:2379", server.endpoint()));
        String sdk = Path.of("").toAbsolutePath().toString();
        assertContains(Programs.run(directory, "sh", "-ec", SCRIPT, "sh", sdk, readmeBlock("sh")),
                "deploying with token");
        assertInstalled("-sources.jar", "holdfast/HoldfastClient.java");
        assertInstalled("-javadoc.jar", "holdfast/HoldfastClient.html");
    }

    private static String readmeBlock(String language) throws IOException {
        Matcher block = Pattern.compile("(?s)```" + language + "\n(.*?)```")
                .matcher(Files.readString(Path.of("README.md")));
        assertTrue(block.find(), language);
        return block.group(1);
    }

    private void assertInstalled(String suffix, String entry) throws IOException {
        try (Stream<Path> files = Files.walk(directory.resolve("repository/holdfast"))) {
            Path file = files.filter(path -> path.toString().endsWith(suffix)).findAny().orElseThrow();
            try (var jar = new ZipFile(file.toFile())) {
                List<String> entries = jar.stream().map(ZipEntry::getName).toList();
                assertTrue(entries.stream().anyMatch(path -> path.endsWith(entry)), entries::toString);
            }
        }
    }
}
