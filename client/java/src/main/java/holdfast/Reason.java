package holdfast;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Objects;

/** The reason of a release, a deregistration or a revocation. A reason changes only the cluster's events. */
record Reason(String kind, String text) {
    static final Reason LOST_CONTACT = new Reason("lostContact", "");
    private static final int MAX_CHARACTERS = 200;

    /** Accepts any text, including null. The conversion to UTF-8 replaces unpaired surrogates. */
    static Reason failed(String text) {
        var start = new StringBuilder();
        Objects.toString(text, "").codePoints().limit(MAX_CHARACTERS).forEach(start::appendCodePoint);
        return new Reason("failed", new String(start.toString().getBytes(UTF_8), UTF_8));
    }

    Json json() {
        return Json.object().put("kind", kind).putIf(!text.isEmpty(), "text", text);
    }
}
