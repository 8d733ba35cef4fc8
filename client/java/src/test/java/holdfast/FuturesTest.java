package holdfast;

import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.Semaphore;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** The asynchronous API, which the conformance adapter does not use. */
class FuturesTest extends ServerTestBase {
    @Test
    void keysCanBeWrittenAndRead() throws Exception {
        AsyncClient async = client.async();
        long first = await(async.put(name, "1"));
        long second = await(async.compareAndSwap(name, new byte[] {-1}, first));
        assertArrayEquals(new byte[] {-1}, await(async.get(name)).orElseThrow().value());
        assertEquals("revision_mismatch",
                assertFails(RejectedException.class, async.compareAndDelete(name, first)).code());
        Transaction read = Transaction.when(Compare.revisionEquals(name, second)).then(Step.get(name));
        assertEquals(client.list(name), await(async.transact(read)).entries());
        assertEquals(1, await(async.list(name)).size());
        assertTrue(await(async.delete(name)));
        assertFalse(await(async.delete(name)));
    }

    @Test
    void electionsAndServicesWork() throws Exception {
        AsyncClient async = client.async();
        Leadership leadership = await(async.campaign(name, "first", LONG_TTL));
        await(leadership.proclaimAsync("second"));
        await(leadership.transactAsync(Transaction.of(Step.put(name, "7"))));
        assertEquals("second", await(async.leader(name)).orElseThrow().value());
        assertEquals("second", await(await(async.observe(name)).takeAsync()).orElseThrow().value());
        assertEquals(7, await(async.follow(name)).getInt(name, 0));
        assertEquals(Optional.empty(), await(async.tryLock(name)));
        await(leadership.closeAsync());
        assertLockIsFree();

        Instance instance = Instance.of("i", "127.0.0.1", 1).withTags("blue").withMetadata(Map.of("a", "b"));
        RegisterOptions strict = RegisterOptions.defaults().strictHealth();
        Registration registration = await(async.register(name, instance, strict));
        Resolver resolver = await(async.resolver(name));
        assertEquals(List.of(instance), resolver.instances());
        await(registration.setHealthAsync(Health.CRITICAL));
        eventually("the instance receives no traffic", () -> resolver.pick().isEmpty());
    }

    @Test
    void aBurstOfWritesTakesEffectOnceEach() throws Exception {
        var writes = IntStream.range(0, 300).mapToObj(i -> client.async().put(name, "v")).toList();
        await(CompletableFuture.allOf(writes.toArray(CompletableFuture<?>[]::new)));
        assertEquals(300, client.get(name).orElseThrow().version());
    }

    @Test
    void aBurstOfCallsUsesALimitedNumberOfConnections() throws Exception {
        var gate = new Semaphore(0);
        try (var member = new FakeMember(exchange -> {
            gate.acquireUninterruptibly();
            FakeMember.respond(exchange, 200, "{}");
        }); var busy = builder(member.endpoint()).build()) {
            var reads = IntStream.range(0, 200).mapToObj(i -> busy.async().get(name)).toList();
            try {
                eventually("the limit is reached", () -> member.requests() >= 64);
                Thread.sleep(300);
                assertEquals(64, member.requests());
            } finally {
                gate.release(Short.MAX_VALUE);
            }
            await(CompletableFuture.allOf(reads.toArray(CompletableFuture<?>[]::new)));
        }
    }

    @Test
    void aBurstOfLockRequestsIsPaced() throws Exception {
        var gate = new Semaphore(0);
        try (var member = new FakeMember(exchange -> {
            gate.acquireUninterruptibly();
            FakeMember.respond(exchange, 403, "{\"error\": {\"code\": \"permission_denied\"}}");
        }); var busy = builder(member.endpoint()).build()) {
            var requests = IntStream.range(0, 50).mapToObj(i -> busy.async().lock(name + i)).toList();
            try {
                eventually("the limit is reached", () -> member.requests() >= 16);
                Thread.sleep(300);
                assertEquals(16, member.requests());
            } finally {
                gate.release(Short.MAX_VALUE);
            }
            requests.forEach(request -> assertFails(RejectedException.class, request));
        }
    }

    @Test
    void aWaiterLeavesTheQueueAfterACancellationOrATimeout() throws Exception {
        try (var holder = client.lock(name, LONG_TTL)) {
            Set<Long> before = leases();
            var cancelled = client.async().lock(name, LONG_TTL);
            var timedOut = client.async().lock(name, LONG_TTL);
            eventually("both requests wait", () -> waiters() == 2);
            assertTrue(cancelled.cancel(false));
            assertFails(TimeoutException.class, timedOut.orTimeout(1, TimeUnit.MILLISECONDS));
            eventually("nothing remains", () -> waiters() == 0 && before.containsAll(leases()));
            assertTrue(holder.isSafe());
        }
    }

    @Test
    void aCancellationThatRacesWithTheGrantLeavesNothingBehind() throws Exception {
        Set<Long> before = leases();
        long delayNanos = 5_000_000;
        for (int i = 0; i < 100; i++) {
            var request = client.async().lock(name, LONG_TTL);
            LockSupport.parkNanos(ThreadLocalRandom.current().nextLong(delayNanos));
            boolean isCancelled = request.cancel(true);
            if (!isCancelled) {
                request.join().close();
            }
            // Keeps the delays around the time of the grant, on fast and slow machines.
            delayNanos = Math.min(delayNanos * (isCancelled ? 12 : 8) / 10, 300_000_000);
        }
        client.lock(name, LONG_TTL.maxWait(LIMIT)).close();
        eventually("only a spare remains",
                () -> leases().stream().filter(lease -> !before.contains(lease)).count() <= 1);
    }

    @Test
    void aCancelledTakeLosesNoEvent() throws Exception {
        try (var watch = client.watch(name)) {
            for (int i = 0; i < 30; i++) {
                var take = watch.takeAsync();
                long revision = client.put(name, "v");
                assertEquals(revision, await(take.cancel(true) ? watch.takeAsync() : take).number());
            }
            assertEquals(Optional.empty(), watch.poll(Duration.ZERO));
        }
    }

    @Test
    void pendingTakesReceiveEventsInTheOrderOfTheCalls() throws Exception {
        try (var watch = client.watch(name)) {
            var takes = IntStream.range(0, 20).mapToObj(i -> watch.takeAsync()).toList();
            assertTrue(takes.get(0).cancel(true));
            assertTrue(takes.get(7).cancel(true));
            var pending = takes.stream().filter(take -> !take.isCancelled()).toList();
            List<Long> revisions = new ArrayList<>();
            while (revisions.size() < pending.size()) {
                revisions.add(client.put(name, "v"));
            }
            assertEquals(revisions, pending.stream().map(take -> take.join().number()).toList());
        }
    }

    @Test
    void aStageOfATakeCanWaitForTheNextTake() throws Exception {
        long from = client.put(name, "1");
        long last = client.put(name, "2");
        for (int i = 0; i < 20; i++) {
            try (var watch = client.watch(name, from)) {
                var first = watch.takeAsync();
                var second = watch.takeAsync();
                assertEquals(last, await(first.thenApply(event -> second.join())).number());
            }
        }
    }

    @Test
    void closingTheClientFailsPendingAndLaterFutures() throws Exception {
        var take = client.watch(name).takeAsync();
        client.close();
        assertFails(ClientClosedException.class, take);
        assertFails(ClientClosedException.class, client.async().get(name));
        assertFails(ClientClosedException.class, client.async().lock(name));
    }

    @Test
    void blockedStagesAndAnExhaustedCommonPoolDoNotStopRenewals() throws Exception {
        var gate = new Semaphore(0);
        ManualClock clock = useManualClock();
        try (var lock = client.lock(name, LONG_TTL); var watch = client.watch(name);
                var writer = server.client()) {
            for (int i = 0; i <= ForkJoinPool.getCommonPoolParallelism(); i++) {
                ForkJoinPool.commonPool().execute(gate::acquireUninterruptibly);
            }
            watch.takeAsync().thenRun(gate::acquireUninterruptibly);
            writer.put(name, "starts the stage");
            eventually("the pool and the stage are blocked",
                    () -> gate.getQueueLength() > ForkJoinPool.getCommonPoolParallelism());
            for (int i = 0; i < 3; i++) {
                clock.suspend(RENEWAL_MILLIS);
                clock.awaitOpenRenewals(0);
            }
            assertTrue(lock.isSafe());
        } finally {
            gate.release(Short.MAX_VALUE);
        }
    }
}
