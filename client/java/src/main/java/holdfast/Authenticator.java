package holdfast;

import java.lang.System.Logger.Level;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;

/** Supplies the token for each attempt. Concurrent calls share one login, which runs on its own thread. */
final class Authenticator {
    private static final long WRONG_PASSWORD_MILLIS = 5000;
    private static final long AUTH_OFF_MILLIS = 60_000;

    /**
     * The outcome of a login, which is reused until it expires. The failure is null after a success. A login
     * with a token is still used after its expiry, until its replacement succeeds.
     */
    private record Login(String password, String token, Failure failure, Deadline expiry) {
    }

    private final Core core;
    private final String user;
    private final Secret secret;
    private final Monitor monitor = new Monitor();

    // Guarded by the monitor.
    private CompletableFuture<Login> login;
    private CompletableFuture<?> replacement = CompletableFuture.completedFuture(null);
    private int generation;
    /** The last token whose rejection was logged. */
    private String loggedToken = "";

    /** Whether a password was rejected since the last successful login. */
    private volatile boolean isPasswordWrong;
    private volatile String lastToken = "";

    Authenticator(Core core, Config config) {
        this.core = core;
        user = config.user();
        secret = config.secret();
    }

    /** Returns an empty string if requests need no token. */
    String token(Deadline deadline) throws Failure, InterruptedException {
        if (user.isEmpty()) {
            return secret.value();
        }
        CompletableFuture<Login> pending = currentLogin();
        if (!Tasks.completes(pending, deadline)) {
            throw Failure.temporary("cannot log in: " + core.outage().describe());
        }
        Login outcome = Tasks.join(pending);
        if (outcome.failure() != null) {
            throw outcome.failure();
        }
        return outcome.token();
    }

    /** Does not wait for a new login, because a connection can renew with a token that has ended. */
    String renewalToken(Deadline deadline) throws Failure, InterruptedException {
        if (lastToken.isEmpty()) {
            return token(deadline);
        }
        try {
            return token(Deadline.in(0));
        } catch (Failure failure) {
            return lastToken;
        }
    }

    /** Returns the latest token without logging in, or an empty string. */
    String currentToken() {
        CompletableFuture<Login> last = monitor.get(() -> login);
        boolean hasLogin = last != null && last.isDone() && !last.isCompletedExceptionally();
        return user.isEmpty() ? secret.value() : hasLogin ? last.join().token() : "";
    }

    /** Changes whenever the token may have been replaced with the token of another user. */
    int generation() {
        return monitor.get(() -> generation);
    }

    /** Returns whether an attempt that was sent with the token may succeed with fresh credentials. */
    boolean recover(Failure failure, String token) {
        monitor.enter();
        try (monitor) {
            if (!failure.is("invalid_token", "not_logged_in")
                    && !(failure.is("permission_denied") && token.isEmpty())) {
                return false;
            }
            if (user.isEmpty()) {
                generation++;
                boolean isReplaced = !secret.reload().equals(token);
                if (!isReplaced && !token.equals(loggedToken)) {
                    loggedToken = token;
                    logRejection("with the configured token", failure.toRejection());
                }
                return isReplaced;
            }
            if (needsLogin(last -> last.token().equals(token))) {
                login = null;
            }
            return true;
        }
    }

    private CompletableFuture<Login> currentLogin() {
        monitor.enter();
        try (monitor) {
            if (needsLogin(this::isOutdated)) {
                login = core.tasks().submit(this::logIn);
            } else if (replacement.isDone() && needsLogin(this::isAboutToEnd)) {
                CompletableFuture<Login> old = login;
                replacement = core.tasks().submit(this::logIn).handle((next, error) -> replace(old, next));
            }
            return login;
        }
    }

    /** The next login is null if it was interrupted or the cluster was unavailable. */
    private Void replace(CompletableFuture<Login> current, Login next) {
        Login kept = new Login("", current.join().token(), null, Deadline.in(WRONG_PASSWORD_MILLIS));
        monitor.enter();
        try (monitor) {
            if (login == current) {
                boolean hasFailed = next == null || next.token().isEmpty();
                login = CompletableFuture.completedFuture(hasFailed ? kept : next);
            }
            return null;
        }
    }

    private boolean isAboutToEnd(Login last) {
        return !last.token().isEmpty() && last.expiry().hasPassed();
    }

    private boolean needsLogin(Predicate<Login> isUnusable) {
        return login == null
                || login.isDone() && (login.isCompletedExceptionally() || isUnusable.test(login.join()));
    }

    private boolean isOutdated(Login last) {
        return last.token().isEmpty() && last.expiry().hasPassed()
                || last.failure() != null && !secret.reload().equals(last.password());
    }

    private Login logIn() throws InterruptedException {
        String password = secret.reload();
        try {
            Json request = Json.object().put("user", user).put("password", password);
            Json response = new Call(core, Call.Kind.LOGIN, "auth/logIn", request).run(core.deadline());
            String token = Secret.of(true, response.text("token"), null).value(); // must fit in a header
            isPasswordWrong = false;
            lastToken = token;
            long refresh = response.number("refreshAfterMs");
            return new Login(password, token, null, refresh > 0 ? Deadline.in(refresh) : Deadline.never());
        } catch (RejectedException e) {
            if (e.is("auth_off")) {
                return new Login(password, "", null, Deadline.in(AUTH_OFF_MILLIS));
            }
            if (e.is("wrong_password") && !isPasswordWrong) {
                isPasswordWrong = true;
                logRejection("of user \"" + user + "\"", e);
            }
            long pause = e.is("wrong_password") ? WRONG_PASSWORD_MILLIS : 0;
            return new Login(password, "", Failure.of(e), Deadline.in(pause));
        }
    }

    private void logRejection(String what, RejectedException error) {
        core.lanes().log(Level.WARNING, "the cluster rejected the login " + what + ": " + error.getMessage());
    }
}
