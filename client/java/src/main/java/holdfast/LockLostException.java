package holdfast;

/** The lock is not held, so the protected work may have overlapped with the work of another holder. */
public final class LockLostException extends HoldfastException {
    private static final long serialVersionUID = 1;

    /** Whether the application has used the lock after its release. */
    private final boolean isMisuse;

    LockLostException(String name, String cause) {
        super("lock \"" + name + "\" was lost: " + cause);
        isMisuse = false;
    }

    LockLostException(String releasedName) {
        super("lock \"" + releasedName + "\" was released");
        isMisuse = true;
    }

    boolean isMisuse() {
        return isMisuse;
    }
}
