package holdfast;

/** The call had no effect, because the client, watch or registration is closed. */
public final class ClientClosedException extends HoldfastException {
    private static final long serialVersionUID = 1;

    ClientClosedException(String subject) {
        super("the " + subject + " is closed");
    }
}
