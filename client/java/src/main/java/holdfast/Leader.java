package holdfast;

/**
 * The leader of an election.
 *
 * @param value the value with which the leader campaigned, or its latest proclamation
 * @param token the leader's fencing token
 * @param owner the label of the leader's process, by default HOST:PID
 */
public record Leader(String value, long token, String owner) {
}
