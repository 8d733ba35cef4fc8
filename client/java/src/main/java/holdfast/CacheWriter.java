package holdfast;

import java.io.IOException;
import java.lang.System.Logger.Level;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.function.Supplier;

/** Keeps a cache file current until its subscription ends. Only {@link #awaitClosed} waits for the disk. */
final class CacheWriter {
    private static final long MIN_INTERVAL_MILLIS = 1000;
    private static final long REFRESH_MILLIS = 30_000;

    private final Core core;
    private final CacheFile file;
    /** Returns an empty result until the cluster has confirmed valid data. */
    private final Supplier<Optional<CacheFile.Contents>> source;
    private final CompletableFuture<Void> closed;
    private volatile boolean isDenied;
    private volatile boolean hasRead;

    private final Monitor monitor = new Monitor();
    // Guarded by the monitor.
    private Future<?> timer = CompletableFuture.completedFuture(null);
    private Deadline nextWrite = Deadline.in(0);
    private boolean hasChanges;
    private boolean isClosing;

    /** Held during I/O, so that an earlier write cannot undo a later write or a deletion. */
    private final Monitor disk = new Monitor();
    // Guarded by the disk's monitor.
    private Timestamp writtenTime;
    private boolean hasFailed;

    CacheWriter(Core core, Subscription subscription, CacheFile file,
            Supplier<Optional<CacheFile.Contents>> source) {
        this.core = core;
        this.file = file;
        this.source = source;
        closed = subscription.ended().thenCompose(reason -> close());
    }

    CacheFile file() {
        return file;
    }

    void changed() {
        monitor.run(() -> {
            if (!hasChanges) {
                hasChanges = true;
                schedule(nextWrite.remainingMillis());
            }
        });
    }

    /**
     * Deletes the file after a denial, because a restart during an outage would restore the access. Rejected
     * credentials delete the file only before the first successful read, because they may be being rotated.
     */
    void readFailed(RejectedException error) {
        boolean isDenial = error.is("permission_denied")
                || !hasRead && Failure.of(error).isAboutCredentials();
        if (isDenial && !isDenied) {
            monitor.run(() -> {
                isDenied = true;
                hasChanges = true;
                schedule(0);
            });
        }
    }

    /** Allows writes again if the access was denied before. */
    void readSucceeded() {
        hasRead = true;
        isDenied = false;
    }

    /** Waits for the last write or deletion for one timeout, even in an interrupted thread. */
    void awaitClosed() {
        core.tasks().finish(() -> Tasks.completes(closed, core.deadline()));
    }

    private CompletableFuture<Void> close() {
        monitor.run(() -> {
            isClosing = true;
            timer.cancel(false);
        });
        return startUpdate();
    }

    private void schedule(long millis) {
        if (!isClosing) {
            timer.cancel(false);
            timer = core.tasks().schedule(millis, this::startUpdate);
        }
    }

    private CompletableFuture<Void> startUpdate() {
        return core.background((Tasks.Action) () -> disk.run(this::update));
    }

    private void update() {
        boolean isOutdated = monitor.get(this::takeChanges) || hasFailed;
        boolean deletes = isDenied;
        try {
            if (!deletes) {
                write(isOutdated);
            } else if (isOutdated) {
                file.delete();
            }
            hasFailed = false;
        } catch (IOException e) {
            if (!hasFailed || deletes) {
                core.lanes().log(Level.WARNING, file.describe(deletes ? "delete" : "write", e));
            }
            hasFailed = true;
        }
    }

    private boolean takeChanges() {
        boolean hadChanges = hasChanges;
        hasChanges = false;
        nextWrite = Deadline.in(MIN_INTERVAL_MILLIS);
        schedule(REFRESH_MILLIS);
        return hadChanges;
    }

    /** Skips unchanged contents, because another process may have written newer data to the same path. */
    private void write(boolean isOutdated) throws IOException {
        CacheFile.Contents contents = source.get().orElse(null);
        if (contents != null && (isOutdated || !contents.currentAt().equals(writtenTime))) {
            file.write(contents);
            writtenTime = contents.currentAt();
        }
    }
}
