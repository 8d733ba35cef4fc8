package holdfast.spring;

import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import holdfast.Lock;
import holdfast.LockLostException;
import holdfast.RejectedException;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import net.javacrumbs.shedlock.core.LockConfiguration;
import net.javacrumbs.shedlock.core.LockProvider;
import net.javacrumbs.shedlock.core.SimpleLock;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.scheduling.annotation.Async;
import org.springframework.scheduling.annotation.EnableAsync;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;
import org.springframework.util.ReflectionUtils;
import org.springframework.web.context.request.async.DeferredResult;

class LocksTest extends Applications {
    interface Body {
        void run() throws Exception;
    }

    static class Orders {
        @Locked(value = "order/#{#id}", maxWait = "100ms", ttl = "3s")
        @Transactional
        public void update(String id, Body body) throws Exception {
            body.run();
        }

        @Locked("order/#{#misspelled}")
        public void misspelled(String id) {
        }

        @Locked("early")
        public CompletableFuture<Void> early() {
            return new CompletableFuture<>();
        }

        @Locked("deferred")
        public DeferredResult<String> deferred() {
            return new DeferredResult<>();
        }

        @Async
        @Locked("order/#{#id}")
        public CompletableFuture<Boolean> later(String id, Supplier<Boolean> work) {
            return CompletableFuture.supplyAsync(work, CompletableFuture.delayedExecutor(200, MILLISECONDS));
        }
    }

    @EnableAsync
    @EnableAutoConfiguration
    static class Application {
        @Bean
        Orders orders() {
            return new Orders();
        }
    }

    private ConfigurableApplicationContext context;
    private Orders orders;
    private JdbcTemplate database;
    private TransactionTemplate transactions;
    private final String lock = "order/" + name;

    @BeforeEach
    void startApplication() {
        context = start(Application.class);
        orders = context.getBean(Orders.class);
        database = context.getBean(JdbcTemplate.class);
        transactions = context.getBean(TransactionTemplate.class);
        database.execute("create table orders (token bigint)");
    }

    private void insert() {
        database.update("insert into orders values (?)", Locks.current().token());
    }

    private int rows() {
        return database.queryForObject("select count(*) from orders", Integer.class);
    }

    private boolean isFree() {
        return client.async().tryLock(lock).join().map(held -> {
            held.close();
            return true;
        }).orElse(false);
    }

    /** Ignores the interruption, as careless work would. */
    private void lose(Lock held) throws Exception {
        server.loseLock(lock);
        while (held.isSafe()) {
            java.util.concurrent.locks.LockSupport.parkNanos(1_000_000);
            Thread.interrupted();
        }
    }

    @Test
    void theLockIsReleasedAfterTheCommit() throws Exception {
        List<Boolean> free = new ArrayList<>();
        Body body = () -> {
            insert();
            TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
                @Override
                public void afterCommit() {
                    free.add(isFree());
                }
            });
        };
        orders.update(name, () -> orders.update(name, body));
        transactions.executeWithoutResult(status -> unchecked(() -> orders.update(name, body)));
        assertEquals(List.of(false, false), free);
        assertEquals(2, rows());
        assertTrue(isFree());
        assertThrows(IllegalStateException.class, Locks::current);
    }

    @Test
    void aLostLockPreventsTheCommit() throws Exception {
        assertThrows(LockLostException.class, () -> orders.update(name, () -> {
            insert();
            lose(Locks.current());
        }));
        assertFalse(Thread.interrupted());
        assertThrows(LockLostException.class,
                () -> transactions.executeWithoutResult(status -> unchecked(() -> {
            orders.update(name, this::insert);
            lose(Locks.current());
        })));
        assertEquals(0, rows());
        orders.update(name, this::insert);
        assertEquals(1, rows());
    }

    @Test
    void errorsReachTheCaller() throws Exception {
        assertThrows(IOException.class, () -> orders.update(name, () -> {
            throw new IOException();
        }));
        Lock other = client.lock(lock);
        assertEquals("wait_timed_out",
                assertThrows(RejectedException.class, () -> orders.update(name, this::insert)).code());
        other.close();
        assertThrows(IllegalArgumentException.class, () -> orders.misspelled("1"));
        assertThrows(IllegalStateException.class, orders::early);
        assertThrows(IllegalStateException.class, orders::deferred);
    }

    @Test
    void anAsyncMethodHoldsItsLockUntilItsFutureIsDone() {
        assertFalse(orders.later(name, this::isFree).join());
        assertTrue(isFree());
    }

    @Test
    void shedLockSkipsABusyJob() {
        LockProvider provider = context.getBean(LockProvider.class);
        var job = new LockConfiguration(Instant.now(), lock, Duration.ofMinutes(10), Duration.ZERO);
        SimpleLock held = provider.lock(job).orElseThrow();
        assertEquals(lock, Locks.current().name());
        assertEquals(Optional.empty(), CompletableFuture.supplyAsync(() -> provider.lock(job)).join());
        held.unlock();
        assertTrue(isFree());
        provider.lock(new LockConfiguration(Instant.now(), lock, Duration.ofDays(1), Duration.ofMinutes(10)))
                .orElseThrow().unlock();
        assertFalse(isFree());
    }

    private static void unchecked(Body body) {
        try {
            body.run();
        } catch (Exception e) {
            ReflectionUtils.rethrowRuntimeException(e);
        }
    }
}
