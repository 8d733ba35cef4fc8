package holdfast

import (
	"fmt"
	"os"
	"testing"
	"time"
)

// The kernel derives /proc/uptime from CLOCK_BOOTTIME.
func TestTheLeaseClockIsTheBootClock(t *testing.T) {
	before := systemClock().now()
	text, err := os.ReadFile("/proc/uptime")
	after := systemClock().now()
	var seconds float64
	if _, scanErr := fmt.Sscan(string(text), &seconds); err != nil || scanErr != nil {
		t.Fatal(err, scanErr)
	}
	uptime := time.Duration(seconds * float64(time.Second))
	if uptime < before.steady-time.Second || uptime > after.steady+time.Second || after.wall != 0 {
		t.Errorf("the clock read %v and %v, but the uptime is %v", before, after, uptime)
	}
}
