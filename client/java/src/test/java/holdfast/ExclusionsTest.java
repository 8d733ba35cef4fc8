package holdfast;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The exclusion of failing instances, on a simulated clock. */
class ExclusionsTest {
    private static final Instance A = Instance.of("a", "127.0.0.1", 1);
    private static final Instance B = Instance.of("b", "127.0.0.1", 2);

    private long now;
    private final Exclusions exclusions = new Exclusions(() -> now);

    @BeforeEach
    void listBoth() {
        exclusions.setInstances(List.of(A, B));
    }

    @Test
    void anExclusionGrowsUntilTheInstanceRecovers() {
        List.of(5, 10, 20, 40, 80, 80).forEach(this::assertExcludesFor);
        now += 61_000;
        assertExcludesFor(5);
    }

    @Test
    void allInstancesAreNeverExcluded() {
        List.of(A, B).forEach(exclusions::reportFailure);
        assertEquals(List.of(A, B), exclusions.candidates());
    }

    @Test
    void onlyAnInstanceThatMovesOrLeavesIsForgotten() {
        exclusions.reportFailure(A);
        exclusions.setInstances(List.of(A.withWeight(2), B));
        assertEquals(List.of(B), exclusions.candidates());
        exclusions.setInstances(List.of(Instance.of("a", "127.0.0.1", 3), B));
        exclusions.reportFailure(A);
        assertEquals(2, exclusions.candidates().size());
        listBoth();
        assertEquals(List.of(A, B), exclusions.candidates());
    }

    private void assertExcludesFor(int seconds) {
        exclusions.reportFailure(A);
        now += seconds * 1000L - 1;
        exclusions.reportFailure(A);
        assertEquals(List.of(B), exclusions.candidates());
        now++;
        assertEquals(List.of(A, B), exclusions.candidates());
    }
}
