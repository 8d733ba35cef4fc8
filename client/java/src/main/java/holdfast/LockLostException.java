package holdfast;

/** The lock is not held, so the protected work may have overlapped with the work of another holder. */
public final class LockLostException extends HoldfastException {
    private static final long serialVersionUID = 1;

    LockLostException(String name, String cause) {
        super("lock \"" + name + "\" was lost: " + cause);
    }
}
