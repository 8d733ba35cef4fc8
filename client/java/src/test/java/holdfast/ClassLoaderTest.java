package holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.lang.ref.Reference;
import java.lang.ref.WeakReference;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ForkJoinPool;
import java.util.concurrent.FutureTask;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/**
 * Libraries find an application's classes through the context class loader. By default, a new thread of the
 * SDK would get the system class loader.
 */
class ClassLoaderTest extends ServerTestBase {
    @Test
    void applicationCodeRunsWithTheClassLoaderThatCreatedTheClient() throws Exception {
        ClassLoader application = new ClassLoader() { };
        Map<String, ClassLoader> seen = new ConcurrentHashMap<>();
        Consumer<String> note = place -> seen.put(place, Thread.currentThread().getContextClassLoader());
        try (var created = connectWith(application)) {
            created.follow(name, FollowOptions.defaults(), snapshot -> {
                if (snapshot.getInt(name, 0) == 1) {
                    note.accept("validator");
                }
                return snapshot;
            });
            created.resolver(name).onChange(instances -> note.accept("listener"));
            created.watch(name).takeAsync().thenRun(() -> note.accept("dependent stage"));
            created.put(name, "1");
            created.lead(name + "leader", "a", leadership -> note.accept("lead"));
            created.lock(name, LockOptions.defaults().ttl(Duration.ofSeconds(3)))
                    .onLost(() -> note.accept("onLost"));
            server.loseLock(name);
            eventually("all callbacks have run", () -> seen.size() == 5);
        }
        seen.forEach((place, loader) -> assertSame(application, loader, place));
    }

    @Test
    void theFirstValidationBorrowsTheClassLoader() throws Exception {
        ClassLoader application = new ClassLoader() { };
        ClassLoader own = Thread.currentThread().getContextClassLoader();
        Validator<ClassLoader> validator = any -> Thread.currentThread().getContextClassLoader();
        try (var created = connectWith(application)) {
            assertSame(application, created.follow(name, validator).value());
            assertThrows(RejectedException.class, () -> created.follow(name, any -> List.of().get(0)));
            assertSame(own, Thread.currentThread().getContextClassLoader());

            var validation = new FutureTask<>(() -> created.follow(name, validator).value());
            ForkJoinPool.commonPool().execute(validation);
            assertSame(application, await(validation));
        }
    }

    @Test
    void aThreadWithAFixedClassLoaderCanValidate() throws Exception {
        var validation = new FutureTask<>(() -> client.follow(name, any -> "valid").value());
        new Thread(validation) {
            @Override
            public void setContextClassLoader(ClassLoader loader) {
                throw new SecurityException("setContextClassLoader");
            }
        }.start();
        assertEquals("valid", await(validation));
    }

    @Test
    void aClassLoaderThatCannotSeeTheSdkIsReplaced() throws Exception {
        for (ClassLoader ancestor : new ClassLoader[] {ClassLoader.getPlatformClassLoader(), null}) {
            try (var created = connectWith(ancestor)) {
                var seen = new CompletableFuture<ClassLoader>();
                created.resolver(name)
                        .onChange(instances -> seen.complete(Thread.currentThread().getContextClassLoader()));
                assertSame(HoldfastClient.class.getClassLoader(), await(seen));
            }
        }
    }

    @Test
    void aClosedClientDoesNotRetainTheClassLoader() throws Exception {
        ClassLoader application = new ClassLoader() { };
        var reference = new WeakReference<>(application);
        HoldfastClient created = connectWith(application);
        application = null;
        assertEquals(List.of(), created.resolver(name).instances());
        created.lock(name).close();
        created.close();
        eventually("the class loader is collected", () -> {
            System.gc();
            return reference.refersTo(null);
        });
        Reference.reachabilityFence(created);
    }

    private static HoldfastClient connectWith(ClassLoader loader) {
        ClassLoader previous = Thread.currentThread().getContextClassLoader();
        Thread.currentThread().setContextClassLoader(loader);
        try {
            return builder(server.endpoint()).build();
        } finally {
            Thread.currentThread().setContextClassLoader(previous);
        }
    }
}
