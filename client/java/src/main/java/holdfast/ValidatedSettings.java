package holdfast;

import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * Settings whose getters and listeners expose only the snapshots that a {@link Validator} has accepted.
 *
 * @param <T> the type to which the validator converts the settings
 */
public final class ValidatedSettings<T> extends Settings {
    private final Follower<T> follower;

    ValidatedSettings(Follower<T> follower) {
        super(follower);
        this.follower = follower;
    }

    /** Returns the validator's result for the last valid snapshot. */
    public T value() {
        return follower.value();
    }

    /** Returns the error if the latest update was rejected. Its cause is the validator's exception. */
    public Optional<RejectedException> rejection() {
        return follower.rejection();
    }

    /** Like {@link #onChange}, but passes the validator's result. */
    public void onValue(Consumer<? super T> listener) {
        Objects.requireNonNull(listener, "listener");
        follower.onChange((snapshot, value) -> listener.accept(value));
    }
}
