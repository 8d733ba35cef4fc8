package holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import holdfast.ScriptedMember.Request;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The first reads of a client, and its deferred watches. tests/sdk/scale_test.py counts the connections. */
class StartTest extends ServerTestBase {
    private static final long CLUSTER_ID = -7; // above 2^63

    @Test
    void aResolverIsCurrentBeforeItsWatchOpens() throws Exception {
        try (var member = new ScriptedMember(); var starter = member.client()) {
            member.intercept("registry/resolve");
            var resolver = starter.async().resolver("web");
            member.next("registry/resolve").respond(200, listOf("a"));
            assertEquals("a", await(resolver).pick().orElseThrow().id());
            assertFalse(await(resolver).isStale());
            assertTrue(isLinearizable(member.next("streams/watch")));
        }
    }

    @Test
    void aHungReadDelaysTheDeferredWatchesByOneSecond() throws Exception {
        try (var member = new ScriptedMember(); var starter = member.client()) {
            member.intercept("config/get");
            starter.async().follow("hung/");
            member.next("config/get");
            Timestamp start = Timestamp.now();
            member.resume("config/get");
            starter.follow("app/");
            member.next("streams/watch");
            long millis = start.elapsedMillis();
            assertTrue(millis > 900 && millis < 10_000, millis + " ms"); // The read hangs for 30 s.
        }
    }

    @Test
    void aResolverWithASecondPageWaitsForItsWatch() throws Exception {
        try (var member = new ScriptedMember(); var starter = member.client()) {
            member.intercept("registry/resolve");
            var resolver = starter.async().resolver("web");
            member.next("registry/resolve").respond(200, listOf("partial").put("next", Json.object()));
            Request stream = member.next("streams/watch");
            assertTrue(isLinearizable(stream));
            assertFalse(resolver.isDone());
            sendList(stream, "complete");
            assertEquals("complete", await(resolver).pick().orElseThrow().id());
        }
    }

    @Test
    void aResolverWaitsForItsWatchAfterOneFailedRead() throws Exception {
        try (var member = new ScriptedMember(); var starter = member.client()) {
            member.intercept("registry/resolve");
            var resolver = starter.async().resolver("web");
            member.next("registry/resolve").reject(503, "overloaded");
            sendList(member.next("streams/watch"), "stale"); // A second read would get no response.
            Request stream = member.next("streams/watch");
            assertTrue(isLinearizable(stream));
            assertFalse(resolver.isDone());
            sendList(stream, "current");
            assertEquals("current", await(resolver).pick().orElseThrow().id());
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aStaleListReplacesOnlyAFileThatNamesItsCluster(boolean namesCluster, @TempDir Path directory)
            throws Exception {
        var options = ResolverOptions.defaults().cacheFile(directory.resolve("web"));
        Json data = listOf("cached").putIf(namesCluster, "clusterId", CLUSTER_ID)
                .putIf(namesCluster, "revision", 8);
        options.cacheOf("web").orElseThrow().write(new CacheFile.Contents(data, Timestamp.now()));
        try (var member = new ScriptedMember();
                var starter = member.builder().timeout(Duration.ofMillis(200)).build()) {
            member.intercept("registry/resolve");
            Resolver resolver = starter.resolver("web", options);
            Request stream = member.next("streams/watch");
            for (; !isLinearizable(stream); stream = member.next("streams/watch")) {
                sendList(stream, "listed");
            }
            assertEquals(namesCluster ? "listed" : "cached", resolver.pick().orElseThrow().id());
            assertTrue(resolver.isStale());
        }
    }

    private static Json listOf(String id) {
        Json instance = Instance.of(id, "127.0.0.1", 80).addTo(Json.object());
        return Json.object().put("instances", List.of(instance));
    }

    private static boolean isLinearizable(Request stream) {
        return stream.body().list("watches").get(0).get("service").flag("linearizable");
    }

    private static void sendList(Request stream, String id) throws IOException {
        stream.exchange().sendResponseHeaders(200, 0);
        stream.emit("started", Json.object().put("heartbeatMs", 60_000).put("clusterId", CLUSTER_ID));
        Json change = Json.object().put("instance", listOf(id).list("instances").get(0));
        stream.emit("service", Json.object().put("id", "0").put("changes", List.of(change)).put("revision", 9)
                .put("complete", true));
    }
}
