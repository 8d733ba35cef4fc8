package holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

/** Thread limits and virtual threads. Each test runs a program in a JVM of its own. */
class RuntimeTest extends ServerTestBase {
    private static final long STACK_BYTES = 256 << 20;

    @TempDir
    Path directory;

    @Test
    void aClientWorksAtTheThreadLimitAndRecovers() throws Exception {
        Programs.java(directory, "-Xss" + STACK_BYTES, AtThreadLimit.class.getName(), server.endpoint(),
                name);
    }

    @Test
    void blockingCallsDoNotPinVirtualThreads() throws Exception {
        Programs.java(directory, "-Djdk.virtualThreadScheduler.maxPoolSize=1", OnOneCarrier.class.getName(),
                server.endpoint(), name);
    }

    /** Limits its address space so that no further stack fits, because root is exempt from RLIMIT_NPROC. */
    static final class AtThreadLimit {
        private static final int LISTENERS = 16;
        private static final int SPARE_STACKS = 8;

        public static void main(String[] arguments) throws Exception {
            String name = arguments[1];
            HoldfastClient client = builder(arguments[0]).build();
            client.put(name, "before");
            Settings settings = client.follow(name);
            Lock released = client.lock(name + "released", LONG_TTL);
            Lock lost = client.lock(name + "lost", LONG_TTL.ttl(Duration.ofSeconds(15)));
            var loss = new CompletableFuture<Void>();
            lost.onLost(() -> loss.complete(null));
            Core core = lost.hold().core();
            Lease lease = core.leases().grant(15_000, limit());

            var gate = new CompletableFuture<Void>();
            exhaustThreadsUntil(gate);
            var notified = new AtomicInteger();
            for (int i = 0; i < LISTENERS; i++) { // Occupies all idle workers.
                settings.onChange(snapshot -> {
                    gate.join();
                    notified.addAndGet(snapshot.getString(name, "").equals("during") ? 1 : 0);
                });
            }
            eventually("a call that needs a thread fails", () -> {
                // A call may get a thread before the listeners do. Frequent calls would keep that thread.
                Thread.sleep(4 * Threads.START_INTERVAL_MILLIS);
                return client.async().get(name)
                        .handle((entry, error) -> error instanceof RejectedException).getNow(false);
            });
            client.put(name, "during");
            released.close();
            new Call(core, Call.Kind.WRITE, "locks/unlock", Json.object().put("lock", lost.name()))
                    .run(limit());
            await(loss);
            Lease.Renewal before = lease.lastRenewal();
            eventually("a lease is renewed", () -> lease.lastRenewal() != before);

            limitAddressSpace("unlimited");
            gate.complete(null);
            eventually("all listeners receive the change", () -> notified.get() == LISTENERS);
            await(client.async().put(name, "after"));
            client.tryLock(released.name()).orElseThrow().close();
            client.close();
        }

        /**
         * The client may start threads between the measurement and the limit, and the JVM aborts if it is
         * above the limit. The limit therefore leaves room for spare stacks, which idle threads then occupy.
         */
        private static void exhaustThreadsUntil(CompletableFuture<Void> gate) throws Exception {
            String status = Files.readString(Path.of("/proc/self/status"));
            long usedBytes = 1024 * Long.parseLong(status.replaceAll("(?s).*VmSize:\\s*(\\d+).*", "$1"));
            limitAddressSpace(Long.toString(usedBytes + SPARE_STACKS * STACK_BYTES + STACK_BYTES * 7 / 8));
            assertThrows(OutOfMemoryError.class, () -> {
                for (int i = 0; i < 2 * SPARE_STACKS; i++) {
                    var thread = new Thread(gate::join);
                    thread.setDaemon(true);
                    thread.start();
                }
            });
        }

        private static void limitAddressSpace(String bytes) throws Exception {
            String pid = "--pid=" + ProcessHandle.current().pid();
            assertEquals(0, new ProcessBuilder("prlimit", pid, "--as=" + bytes + ":").start().waitFor());
        }
    }

    /** A call that pins the only carrier keeps every other virtual thread from running. */
    static final class OnOneCarrier {
        public static void main(String[] arguments) throws Exception {
            String name = arguments[1];
            HoldfastClient client = builder(arguments[0]).build();
            Watch<Revision> watch = client.watch(name + "idle");
            Lock lock = client.lock(name, LONG_TTL);
            var silent = new ServerSocket(0, 50, InetAddress.getByName("127.0.0.1"));
            var options = builder("127.0.0.1:" + silent.getLocalPort()).timeout(LIMIT.multipliedBy(10));
            HoldfastClient stuck = options.build();
            HoldfastClient handshaking = options.sslContext(Tls.withoutVerification(Tls.Mode.REQUIRED)
                    .context()).build();
            List<Executable> calls = List.of(watch::take, () -> watch.poll(LIMIT.multipliedBy(10)),
                    () -> client.lock(name), () -> stuck.get(name), () -> stuck.put(name, "v"),
                    () -> stuck.follow(name), () -> stuck.resolver(name), () -> handshaking.get(name));
            for (Executable call : calls) {
                var blocked = new FutureTask<>(() -> assertThrows(InterruptedException.class, call));
                Thread thread = Thread.startVirtualThread(blocked);
                eventually("the call waits", () -> thread.getState() != Thread.State.RUNNABLE);
                var other = new FutureTask<>(() -> client.put(name, "v"));
                Thread.startVirtualThread(other);
                assertTrue(await(other) > 0);
                thread.interrupt();
                await(blocked);
            }
            silent.close();
            var closing = new FutureTask<>(() -> {
                lock.close();
                client.close();
            }, null);
            Thread.startVirtualThread(closing);
            await(closing);
        }
    }
}
