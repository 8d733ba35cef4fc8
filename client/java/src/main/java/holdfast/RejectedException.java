package holdfast;

import java.util.List;

/** The call had no effect. */
public final class RejectedException extends HoldfastException {
    private static final long serialVersionUID = 1;

    private final String code;
    private final String detail;

    RejectedException(String code, String detail) {
        super(code + ": " + detail);
        this.code = code;
        this.detail = detail;
    }

    RejectedException(String code, String detail, Throwable cause) {
        this(code, detail);
        initCause(cause);
    }

    /** Returns a code from docs/reference/errors.md, such as {@code revision_mismatch}. */
    public String code() {
        return code;
    }

    String detail() {
        return detail;
    }

    boolean is(String... codes) {
        return List.of(codes).contains(code);
    }
}
