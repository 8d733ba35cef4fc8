package holdfast;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import tools.jackson.core.json.JsonFactory;

/** Follows the installation steps of README.md outside the checkout, for a modular application. */
class PackageTest extends ServerTestBase {
    private static final String LICENSE = "META-INF/LICENSE";
    private static final String APPLICATION = """
            <project>
              <modelVersion>4.0.0</modelVersion>
              <groupId>example</groupId><artifactId>app</artifactId><version>1</version>
              <properties>
                <maven.compiler.release>25</maven.compiler.release>
                <argLine>--add-reads=holdfast=ALL-UNNAMED</argLine>
              </properties>
              <dependencies>
                %s
                <dependency>
                  <groupId>org.junit.jupiter</groupId><artifactId>junit-jupiter</artifactId>
                  <version>%s</version><scope>test</scope>
                </dependency>
              </dependencies>
              <build>
                <plugins><plugin>
                  <artifactId>maven-compiler-plugin</artifactId>
                  <configuration><compilerArgs><arg>${argLine}</arg></compilerArgs></configuration>
                </plugin></plugins>
              </build>
            </project>
            """;
    private static final String SCRIPT = """
            # Unlike MAVEN_OPTS, this variable also reaches the javadoc process.
            export JAVA_TOOL_OPTIONS='-XX:TieredStopAtLevel=1 -XX:+UseSerialGC' GIT_CONFIG_GLOBAL=/dev/null
            top=$PWD
            # This repository shares the user's downloads, but keeps the installed SDK to itself.
            mkdir repository
            find "$3/" -mindepth 1 -maxdepth 1 ! -name holdfast -exec ln -s {} repository ';'
            trap 'find "$top/repository" -maxdepth 1 -type l -delete' EXIT
            mvn() {
              command mvn -B -q "$@" -Dmaven.repo.local="$top/repository"
            }
            mkdir -p origin/client/java
            cp -r "$1/pom.xml" "$1/src" origin/client/java
            git init -q origin
            git -C origin add .
            git -C origin -c user.name=test -c user.email=test@example.com commit -q -m SDK
            git clone -q "file://$top/origin" clone
            (cd clone && eval "$2")
            mvn test
            java -p "target/classes:$(echo clone/client/java/target/*[0-9].jar):$4" -m app/app.Example
            """;

    @TempDir
    Path directory;

    @Test
    @Timeout(360)
    void anApplicationUsesTheJarsThatACloneInstalls() throws Exception {
        Files.writeString(directory.resolve("pom.xml"), APPLICATION.formatted(readmeBlock("xml", "<dep"),
                Test.class.getPackage().getImplementationVersion()));
        write("src/main/java/module-info.java", "module app { requires holdfast; }");
        write("src/main/java/app/Example.java", "package app;"
                + readmeBlock("java", "class Example").replace("127.0.0.1:2379", server.endpoint()));
        write("src/test/java/app/DeployTest.java", "package app;" + readmeBlock("java", "class DeployTest"));
        String sdk = Path.of("").toAbsolutePath().toString();
        assertContains(Programs.run(directory, "sh", "-ec", SCRIPT, "sh", sdk, readmeBlock("sh", "install"),
                System.getProperty("localRepository"), Programs.locationOf(JsonFactory.class)),
                "deploying with token");
        assertContains(Files.readString(directory.resolve("target/surefire-reports/app.DeployTest.txt")),
                "Tests run: 1, Failures: 0, Errors: 0, Skipped: 0");
        assertInstalled(".*\\d\\.jar", "holdfast/HoldfastClient.class");
        assertInstalled(".*-sources\\.jar", "holdfast/HoldfastClient.java");
        assertInstalled(".*-javadoc\\.jar", "holdfast/HoldfastClient.html");
    }

    private void write(String file, String text) throws IOException {
        Files.createDirectories(directory.resolve(file).getParent());
        Files.writeString(directory.resolve(file), text);
    }

    private static String readmeBlock(String language, String part) throws IOException {
        return Pattern.compile("(?s)```" + language + "\n(.*?)```")
                .matcher(Files.readString(Path.of("README.md"))).results().map(block -> block.group(1))
                .filter(block -> block.contains(part)).findFirst().orElseThrow();
    }

    private void assertInstalled(String pattern, String entry) throws IOException {
        try (Stream<Path> files = Files.walk(directory.resolve("repository/holdfast"))) {
            Path file = files.filter(path -> path.toString().matches(pattern)).findAny().orElseThrow();
            try (var jar = new ZipFile(file.toFile())) {
                List<String> entries = jar.stream().map(ZipEntry::getName).toList();
                assertTrue(entries.stream().anyMatch(path -> path.endsWith(entry)), entries::toString);
                assertTrue(entries.contains(LICENSE), () -> file + " lacks the license");
                assertArrayEquals(Files.readAllBytes(Path.of("../../LICENSE")),
                        jar.getInputStream(jar.getEntry(LICENSE)).readAllBytes());
            }
        }
    }
}
