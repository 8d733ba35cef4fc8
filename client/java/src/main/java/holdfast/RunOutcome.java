package holdfast;

/** The result of {@link HoldfastClient#runOnce}. */
public enum RunOutcome {
    /** This call ran the job. */
    RAN,
    /** Another call has claimed the run. Its job may have finished or failed, or may still be running. */
    CLAIMED_ELSEWHERE,
    /** This call did not run the job but may have claimed the run, in which case no client runs the job. */
    UNKNOWN
}
