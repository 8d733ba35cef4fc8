package holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Runs the code in README.md. */
class ReadmeTest extends ServerTestBase {
    @TempDir
    Path directory;

    @Test
    void everyExampleRuns() throws Exception {
        List<String> outputs = new ArrayList<>();
        String readme = Files.readString(Path.of("README.md"));
        Matcher block = Pattern.compile("(?s)```java\n(.*?)```").matcher(readme);
        while (block.find()) {
            String source = block.group(1).replace("127.0.0.1:2379", server.endpoint());
            Files.writeString(directory.resolve("Example.java"), source);
            outputs.add(Programs.java(directory, "Example.java").replaceAll("token [1-9]\\d*", "token N"));
        }
        assertEquals(List.of("workers: 4\nweb: 127.0.0.1:8081\ndeploying with token N\n1.4\n",
                "reporting\nleading with Pool[size=8]\n", "the write was fenced off\n"), outputs);
    }
}
