package holdfast;

/** A call has failed. The subclass shows whether the call can have taken effect. */
public abstract class HoldfastException extends RuntimeException {
    private static final long serialVersionUID = 1;

    HoldfastException(String message) {
        super(message);
    }
}
