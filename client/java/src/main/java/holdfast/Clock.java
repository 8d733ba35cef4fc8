package holdfast;

/** Supplies the time of leases. Tests override the methods with a clock that they advance. */
class Clock {
    static final Clock SYSTEM = new Clock();

    long nanos() {
        return System.nanoTime();
    }

    long wallMillis() {
        return System.currentTimeMillis();
    }

    /** Waits for a signal or for a deadline of this clock. The caller must hold the monitor. */
    void await(Monitor monitor, Deadline deadline) throws InterruptedException {
        monitor.await(deadline);
    }

    final Timestamp now() {
        return new Timestamp(this, nanos(), wallMillis());
    }

    final Deadline in(long millis) {
        return new Deadline(this, nanos() + Math.min(millis, Deadline.MAX_MILLIS) * 1_000_000, millis);
    }
}
