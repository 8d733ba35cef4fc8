package holdfast;

/** The call may have taken effect, or may do so later. Read the current state before you repeat it. */
public final class UnknownOutcomeException extends HoldfastException {
    private static final long serialVersionUID = 1;

    UnknownOutcomeException(String message) {
        super(message);
    }
}
