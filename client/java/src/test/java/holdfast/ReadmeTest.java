package holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Compiles the code in README.md, and runs the examples that have a main method. */
class ReadmeTest extends ServerTestBase {
    @TempDir
    Path directory;

    @Test
    void everyExampleRuns() throws Exception {
        List<String> outputs = new ArrayList<>();
        String classPath = System.getProperty("java.class.path");
        String readme = Files.readString(Path.of("README.md"));
        Matcher block = Pattern.compile("(?s)```java\n(.*?)```").matcher(readme);
        while (block.find()) {
            String source = block.group(1).replace("127.0.0.1:2379", server.endpoint());
            String main = source.replaceAll("(?s).*?public class (\\w+).*", "$1");
            Path file = Files.writeString(directory.resolve(main + ".java"), source);
            // Compiling in this process loads the compiler only once.
            assertEquals(0, ToolProvider.getSystemJavaCompiler().run(null, null, null, "-proc:none",
                    "-cp", classPath, file.toString()));
            if (source.contains("void main(")) {
                outputs.add(Programs.java(directory, "-cp", ".:" + classPath, main)
                        .replaceAll("token [1-9]\\d*", "token N"));
            }
        }
        assertEquals(List.of("workers: 4\nweb: 127.0.0.1:8081\ndeploying with token N\n1.4\n",
                "reporting\nleading with Pool[size=8]\n", "the write was fenced off\n"), outputs);
    }
}
