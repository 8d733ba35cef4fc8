import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.List;

/**
 * Loads the classes that a typical run of the adapter needs, so that the JVM can archive them. The requests
 * go to a socket that never responds, because the build must work without a member.
 */
final class Training {
    private static final List<String> REQUESTS = List.of(
            "'op': 'connect', 'endpoints': ['127.0.0.1:PORT'], 'timeout_ms': 200",
            "'op': 'get', 'key': 'k'",
            "'op': 'put', 'key': 'k', 'value': '00'",
            "'op': 'watch', 'prefix': 'k'",
            "'op': 'follow', 'prefix': 'k'",
            "'op': 'lock', 'name': 'k', 'ttl_ms': 1000",
            "'op': 'close'");

    private Training() {}

    public static void main(String[] arguments) throws IOException {
        try (var silent = new ServerSocket(0, 50, InetAddress.getByName("127.0.0.1"))) {
            var operations = new Operations();
            for (String fields : REQUESTS) {
                String line = ("{'id': 1, " + fields + "}").replace('\'', '"');
                Adapter.serve(operations, Message.parse(line.replace("PORT", "" + silent.getLocalPort())))
                        .print();
            }
        }
    }
}
