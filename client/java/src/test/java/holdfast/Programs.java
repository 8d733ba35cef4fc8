package holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.URISyntaxException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/** Runs other programs in a test's temporary directory. */
final class Programs {
    private Programs() {
    }

    /** Returns the standard output, and fails the test unless the program exits with status 0. */
    static String run(Path directory, String... command) throws IOException, InterruptedException {
        Path output = directory.resolve("stdout");
        Path errors = directory.resolve("stderr");
        var builder = new ProcessBuilder(command).directory(directory.toFile())
                .redirectOutput(output.toFile()).redirectError(errors.toFile());
        builder.environment().keySet().removeIf(name -> name.matches("HOLDFAST_(?!BIN$).*"));
        Process process = builder.start();
        try {
            assertTrue(process.waitFor(5, TimeUnit.MINUTES), command[0] + " did not exit");
            assertEquals(0, process.exitValue(), Files.readString(output) + Files.readString(errors));
            return Files.readString(output);
        } finally {
            process.destroyForcibly();
        }
    }

    /** Returns the jar or the directory that contains a class. */
    static String locationOf(Class<?> type) throws URISyntaxException {
        return Path.of(type.getProtectionDomain().getCodeSource().getLocation().toURI()).toString();
    }

    /** Runs a main class or a source file with the class path of the tests. */
    static String java(Path directory, String... arguments) throws IOException, InterruptedException {
        Stream<String> java = Stream.of(Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", System.getProperty("java.class.path"));
        return run(directory, Stream.concat(java, Stream.of(arguments)).toArray(String[]::new));
    }
}
