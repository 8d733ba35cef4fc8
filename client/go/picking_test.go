package holdfast

import (
	"testing"
	"time"
)

func TestTheFirstPickIsRandomByWeight(t *testing.T) {
	counts := map[string]int{}
	for i := 0; i < 4000; i++ {
		var r rotation
		r.replace([]Instance{{ID: "heavy", Weight: 3}, {ID: "light", Weight: 1}, {ID: "standby"}})
		counts[r.pick(time.Now()).ID]++
	}
	if counts["light"] < 750 || counts["light"] > 1250 || counts["standby"] > 0 { // nine standard deviations
		t.Errorf("got the first picks %v", counts)
	}
}

func TestAnExclusionGrowsWhileTheInstanceKeepsFailing(t *testing.T) {
	var r rotation
	a, b := Instance{ID: "a", Address: "old", Weight: 1}, Instance{ID: "b", Weight: 1}
	r.replace([]Instance{a, b})
	now := time.Now()
	wantPicksOfA := func(want bool) {
		t.Helper()
		got := false
		for i := 0; i < 10; i++ {
			got = r.pick(now).ID == "a" || got
		}
		if got != want {
			t.Fatalf("picked a: %t, want %t", got, want)
		}
	}
	for _, series := range [][]time.Duration{{5, 10, 20, 40, 80, 80}, {5}} {
		for _, seconds := range series {
			r.exclude(a, now)
			now = now.Add(seconds*time.Second - 1)
			r.exclude(a, now)
			wantPicksOfA(false)
			now = now.Add(1)
			wantPicksOfA(true)
		}
		now = now.Add(time.Minute)
	}
	r.exclude(a, now)
	moved := Instance{ID: "a", Address: "new", Weight: 1}
	r.replace([]Instance{moved, b})
	r.exclude(a, now)
	wantPicksOfA(true)
	r.exclude(moved, now)
	r.exclude(b, now)
	wantPicksOfA(true)
}
