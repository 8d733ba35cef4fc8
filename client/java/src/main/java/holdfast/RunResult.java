package holdfast;

/**
 * The result of {@link HoldfastClient#runOnceWithResult}.
 *
 * @param outcome whether this call ran the job
 * @param lostLock whether the job lost its lock, so it may have overlapped with the work of another holder
 */
public record RunResult(RunOutcome outcome, boolean lostLock) {
}
