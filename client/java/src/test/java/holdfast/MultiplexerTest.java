package holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import holdfast.ScriptedMember.Request;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Watches that share a stream. */
class MultiplexerTest extends ServerTestBase {
    @Test
    void manyWatchesOpenAFewTimesEachAndEndUpOnOneStream() throws Exception {
        List<Integer> sizes = new CopyOnWriteArrayList<>();
        try (var member = new FakeMember(exchange -> {
            Request stream = ScriptedMember.read(exchange);
            sizes.add(stream.body().list("watches").size());
            stream.start();
        }); var watcher = builder(member.endpoint()).build()) {
            for (int i = 0; i < 50; i++) {
                watcher.watch(name + i);
            }
            eventually("one stream carries all watches", () -> sizes.contains(50));
            // Reopening one stream for each watch would add up to 1,275.
            assertTrue(sizes.stream().mapToInt(size -> size).sum() < 600, sizes::toString);
        }
    }

    @Test
    void aSlowConsumerDelaysNoOtherWatchAndResumesAtItsPosition() throws Exception {
        int capacity = 1024;
        try (var member = new ScriptedMember(); var watcher = member.client()) {
            var slow = watcher.async().watch("slow");
            member.next("streams/watch").start();
            await(slow);
            var fast = watcher.async().watch("fast");
            Request stream = member.next("streams/watch").start();
            stream.emit("keys", changes(stream, "slow", 1, capacity));
            stream.emit("keys", changes(stream, "fast", 1, 1));
            assertEquals(1, await(fast).take().number());
            for (int revision = 1; revision <= capacity; revision++) {
                assertEquals(revision, await(slow).take().number());
            }
            do {
                stream = member.next("streams/watch");
            } while (find(stream, "slow").isEmpty());
            assertEquals(capacity + 1, find(stream, "slow").get().get("keys").number("startRevision"));
        }
    }

    @Test
    void anInvalidWatchFailsAlone() throws Exception {
        try (var member = new FakeMember(exchange -> {
            Request stream = ScriptedMember.read(exchange);
            if (find(stream, "invalid").isPresent()) {
                stream.reject(400, "invalid_argument");
            } else {
                int next = (int) find(stream, "valid").orElseThrow().get("keys").number("startRevision");
                stream.start().emit("keys", changes(stream, "valid", next, next));
            }
        }); var watcher = builder(member.endpoint()).build()) {
            var valid = watcher.watch("valid", 1);
            assertEquals(1, valid.take().number());
            assertThrows(RejectedException.class, () -> watcher.watch("invalid"));
            assertEquals(2, valid.take().number());
        }
    }

    private static Optional<Json> find(Request stream, String prefix) {
        return stream.body().list("watches").stream()
                .filter(watch -> watch.get("keys").get("range").text("prefix").equals(prefix)).findAny();
    }

    private static Json changes(Request stream, String prefix, int first, int last) {
        List<Json> changes = IntStream.rangeClosed(first, last).mapToObj(revision -> Json.object()
                .put("entry", Json.object().put("key", prefix).put("modRevision", revision))).toList();
        return Json.object().put("id", find(stream, prefix).orElseThrow().get("id")).put("changes", changes)
                .put("nextRevision", last + 1);
    }
}
