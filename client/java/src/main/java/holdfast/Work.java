package holdfast;

/**
 * Application code that runs under a lock. The client releases the lock after the code has returned.
 *
 * @param <L> the type of the lock
 * @param <E> the checked exception of the work, which the compiler infers
 */
@FunctionalInterface
public interface Work<L extends Lock, E extends Exception> {
    /** Does the work, and must not close the lock. */
    void run(L lock) throws E, InterruptedException;
}
