package holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/** The parts of the recipes that the conformance suite does not reach. */
class RecipesTest extends ServerTestBase {
    @Test
    void leadRepeatsTheWorkOnlyAfterAnOutageOrTheLossOfAnotherLock() throws Exception {
        var own = new IOException("the work has failed");
        own.initCause(new IOException("the causes form a cycle", own));
        var wrapped = new ExecutionException(new CompletionException(new UnknownOutcomeException("")));
        var lost = new LockLostException("other", "its lease has expired");
        var errors = new ArrayList<>(List.of(limit().unavailable(""), wrapped, lost, own));
        assertSame(own, assertFails(IOException.class, client.async().lead(name, "me", LONG_TTL, leader -> {
            throw errors.remove(0);
        })));
        assertLockIsFree();
    }

    @Test
    void leadReportsTheUseOfAReleasedLock() throws Exception {
        Lock released = client.lock(name + "other", LONG_TTL);
        released.close();
        assertFails(LockLostException.class, client.async().lead(name, "me", leader -> released.downgrade()));
    }

    @Test
    void cancellingTheFutureOrClosingTheClientStopsLead() throws Exception {
        startLeading().cancel(true);
        Future<Void> successor = startLeading();
        client.close();
        assertFails(ClientClosedException.class, successor);
        assertLockIsFree();
    }

    @Test
    void leadRejectsACampaignThatCannotSucceed() {
        assertInvalid("remove maxWait", () -> client.lead(name, "", LONG_TTL.maxWait(LIMIT), leader -> { }));
        assertFails(RejectedException.class, client.async().lead(name, "x".repeat(100_000), leader -> { }));
    }

    @Test
    void aValidatorMayKeepItsSnapshotCallTheClientAndThrowAnError() throws Exception {
        var error = new AssertionError("invalid");
        client.put(name + "size", "large");
        var settings = client.follow(name, snapshot -> {
            if (client.get(name + "invalid").isPresent()) {
                throw error;
            }
            return snapshot;
        });
        assertEquals(7, settings.value().getInt(name + "size", 7));
        client.put(name + "invalid", "yes");
        eventually("the update is rejected", () -> settings.rejection().isPresent());
        assertSame(error, settings.rejection().orElseThrow().getCause());
        var delivered = new CompletableFuture<Snapshot>();
        settings.onValue(delivered::complete);
        assertSame(settings.value(), await(delivered));
    }

    @Test
    void aDowngradeAdmitsOnlyReadersAndReplacesTheToken() throws Exception {
        try (var lock = client.lock(name, LONG_TTL)) {
            long exclusive = lock.token();
            lock.downgrade();
            assertTrue(lock.token() > exclusive);
            client.tryLock(name, LONG_TTL.shared()).orElseThrow().close();
            assertFalse(client.tryLock(name, LONG_TTL).isPresent());
        }
        try (var leadership = client.campaign(name, "me", LONG_TTL)) {
            assertThrows(RejectedException.class, leadership::downgrade);
        }
    }

    @Test
    void aLockWorksAfterADowngradeWithoutAResponse() throws Exception {
        Thread caller = Thread.currentThread();
        var downgrades = new AtomicInteger();
        try (var member = new FakeMember(exchange -> {
            String path = exchange.getRequestURI().getPath();
            if (path.endsWith("/downgrade") && downgrades.incrementAndGet() % 2 == 1) {
                FakeMember.post(server.endpoint(), path, exchange.getRequestBody().readAllBytes());
                caller.interrupt();
            } else {
                FakeMember.forward(exchange, server.endpoint());
            }
        }); var proxied = builder(member.endpoint()).build()) {
            for (boolean transacts : List.of(false, true)) {
                try (var lock = proxied.tryLock(name, LONG_TTL).orElseThrow()) {
                    assertThrows(InterruptedException.class, lock::downgrade);
                    assertTrue(!transacts || lock.transact(Transaction.of(Step.get(name))).succeeded());
                }
                assertLockIsFree();
            }
        }
    }

    private Future<Void> startLeading() throws Exception {
        var started = new CompletableFuture<Void>();
        Future<Void> leading = client.async().lead(name, "me", LONG_TTL, leadership -> {
            started.complete(null);
            Thread.sleep(2 * LIMIT.toMillis());
        });
        await(started);
        return leading;
    }
}
