package holdfast

import (
	"context"
	"fmt"
	"log"
	"maps"
	"math/rand/v2"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestTreesMatchAMapAndNeverChange(t *testing.T) {
	var values *tree
	model, versions := map[string]*setting{}, map[*tree][]string{}
	for i := 0; i < 2000; i++ {
		key := fmt.Sprint(rand.IntN(60))
		if s := (&setting{key: key}); i%3 > 0 {
			values, model[key] = values.with(s), s
		} else {
			values = values.without(key)
			delete(model, key)
		}
		if values.find(key) != model[key] {
			t.Fatalf("step %d: key %s has the wrong value", i, key)
		}
		versions[values] = slices.Sorted(maps.Keys(model))
	}
	for version, want := range versions {
		snapshot := Snapshot{values: version, scope: &scope{followedKeys: onePrefix("")}}
		if got := snapshot.Keys(); !reflect.DeepEqual(got, want) {
			t.Fatalf("got the keys %v, want %v", got, want)
		}
	}
}

func TestAZeroSnapshotHasNoKeys(t *testing.T) {
	if keys := (&Snapshot{}).Keys(); keys != nil {
		t.Fatalf("got the keys %v", keys)
	}
}

func TestAnUpdateDoesNotCopyAllKeys(t *testing.T) {
	f := &Settings{}
	changes := make([]Change, 10000)
	for i := range changes {
		changes[i].Key = fmt.Sprintf("%05d", i)
	}
	_ = f.apply(changes, historyPoint{Revision: 1})
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for i := 0; i < 1000; i++ {
		_ = f.apply(changes[10*i:][:1], historyPoint{Revision: f.Snapshot().Revision() + 1})
	}
	runtime.ReadMemStats(&after)
	if size := (after.TotalAlloc - before.TotalAlloc) / 1000; size > uint64(len(changes)) {
		t.Errorf("an update of one key allocates %d bytes", size)
	}
}

func TestABacklogDoesNotResetTheAge(t *testing.T) {
	const events = 1000
	confirmations := 0
	s := &stream{
		handle:    func(*event) error { return nil },
		confirmed: func() { confirmations++ },
	}
	backlog := strings.NewReader("event: watching\n\n" + strings.Repeat("event: keys\n\n", events))
	reader := &silenceReader{body: backlog, limit: time.Hour, timer: time.NewTimer(time.Hour)}
	c := &Client{members: &members{}, outages: &outageLog{}, search: &search{}}
	c.readEvents(context.Background(), s, reader, &openStream{route: &route{endpoint: &endpoint{host: &host{}}}})
	if confirmations > events/10 { // A preempted read looks like a wait.
		t.Errorf("%d old events confirmed the copy", confirmations)
	}
}

func TestAKeyOutsideThePrefixIsReportedOnce(t *testing.T) {
	var output strings.Builder
	s := &Snapshot{scope: &scope{followedKeys: onePrefix("app/"), log: log.New(&output, "", 0), reported: map[string]bool{}}}
	if s.Int("n", 1)+s.Int("n", 2)+s.Int("app/missing", 4) != 7 {
		t.Error("a getter did not return its fallback")
	}
	want := `holdfast: setting "n" is outside the followed prefix "app/"; use the full key` + "\n"
	if output.String() != want {
		t.Errorf("got the log %q, want %q", output.String(), want)
	}
}
