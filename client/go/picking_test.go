package holdfast

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"testing"
	"time"
)

func TestTheFirstPickIsRandomByWeight(t *testing.T) {
	counts := map[string]int{}
	for i := 0; i < 4000; i++ {
		var r rotation
		r.replace([]Backend{{Instance: Instance{ID: "heavy", Weight: 3}}, {Instance: Instance{ID: "light", Weight: 1}},
			{Instance: Instance{ID: "standby"}}})
		counts[r.pick(time.Now(), nil).ID]++
	}
	if counts["light"] < 750 || counts["light"] > 1250 || counts["standby"] > 0 { // nine standard deviations
		t.Errorf("got the first picks %v", counts)
	}
}

func TestTheFailureOfAnOldAddressIsIgnored(t *testing.T) {
	var r rotation
	r.replace([]Backend{{Instance: Instance{ID: "a", Address: "new"}}})
	now := time.Now()
	if r.record(Instance{ID: "a", Address: "old"}, callUnreachable, now); r.targets[0].isExcluded(now) {
		t.Error("the instance is excluded")
	}
}

func TestAnInstanceWithANewLeaseIsForgotten(t *testing.T) {
	var r rotation
	instance, now := Instance{ID: "a"}, time.Now()
	r.replace([]Backend{{Instance: instance, Lease: 1}})
	r.record(instance, callUnreachable, now)
	for _, lease := range []uint64{1, 2} {
		r.replace([]Backend{{Instance: instance, Lease: lease}})
		if got := r.targets[0].isExcluded(now); got != (lease == 1) {
			t.Errorf("with lease %d, the instance is excluded: %t", lease, got)
		}
	}
}

func TestBodiesThatAreNeverClosedAreForgotten(t *testing.T) {
	var r rotation
	r.replace([]Backend{{Instance: Instance{ID: "a"}}})
	for i, now := 0, time.Now(); i < 100; i, now = i+1, now.Add(time.Second) {
		call := r.pick(now, nil).open()
		r.respond(&call, now)
	}
	if r.responding.Len() != 10 || r.targets[0].openCalls != 10 {
		t.Errorf("%d calls are listed, and %d are open", r.responding.Len(), r.targets[0].openCalls)
	}
}

type routingStep struct {
	List            []json.RawMessage
	Record, ID      string
	Open, Close     string
	Respond         string
	Shares          map[string][2]int
	Picks, Tried    []string
	Times, Requests int
	Within          int
	Retries         *int
	AdvanceMs       int64 `json:"advance_ms"`
}

func TestTheSharedRoutingCases(t *testing.T) {
	var cases []struct {
		Name, Near string
		Steps      []routingStep
	}
	text, err := os.ReadFile("../../tests/sdk/routing_cases.json")
	if err == nil {
		err = json.Unmarshal(text, &cases)
	}
	if err != nil || len(cases) == 0 {
		t.Fatalf("cannot read the cases: %v", err)
	}
	for _, c := range cases {
		r, now, opened := rotation{near: c.Near}, time.Now(), map[string][]*openCall{}
		for i, step := range c.Steps {
			now = now.Add(time.Duration(step.AdvanceMs) * time.Millisecond)
			step.applyCalls(&r, now, opened)
			if err := step.run(&r, now); err != nil {
				t.Errorf("%s, step %d: %v", c.Name, i+1, err)
			}
		}
	}
}

func (s routingStep) applyCalls(r *rotation, now time.Time, opened map[string][]*openCall) {
	for i := 0; i < s.Times; i++ {
		for _, t := range r.targets {
			if t.ID == s.Open {
				call := t.open()
				opened[t.ID] = append(opened[t.ID], &call)
			}
		}
		for _, call := range opened[s.Respond] {
			if call.target != nil && call.element == nil {
				r.respond(call, now)
				break
			}
		}
		if s.Close != "" {
			r.close(opened[s.Close][0])
			opened[s.Close] = opened[s.Close][1:]
		}
		if s.Record != "" {
			outcomes := map[string]callOutcome{"success": callSucceeded, "failure": callFailed, "unreachable": callUnreachable}
			r.record(Instance{ID: s.ID}, outcomes[s.Record], now)
		}
	}
}

func (s routingStep) run(r *rotation, now time.Time) error {
	if s.List != nil {
		list := make([]Backend, len(s.List))
		for i, text := range s.List {
			list[i].Instance = Instance{Address: "host", Port: 80, Weight: 1}
			if err := json.Unmarshal(text, &list[i]); err != nil {
				return err
			}
		}
		r.replace(list)
	}
	counts := map[string]int{}
	for i := 0; i < 3000 && s.Shares != nil; i++ {
		counts[r.pick(now, nil).ID]++
	}
	for id, limits := range s.Shares {
		if counts[id] < limits[0] || counts[id] > limits[1] {
			return fmt.Errorf("picked %v, want %v", counts, s.Shares)
		}
	}
	for i := 0; i < s.Requests; i++ {
		r.countRequest()
	}
	if s.Within == 0 {
		s.Within = 300
	}
	for run := 0; run < 300/s.Within && s.Picks != nil; run++ {
		picked := map[string]bool{}
		for i := 0; i < s.Within; i++ {
			picked[r.pick(now, s.Tried).ID] = true
		}
		if got := slices.Sorted(maps.Keys(picked)); fmt.Sprint(got) != fmt.Sprint(s.Picks) {
			return fmt.Errorf("picked %v, want %v", got, s.Picks)
		}
	}
	for i := 0; s.Retries != nil && i <= *s.Retries; i++ {
		if isGranted := r.takeRetry(); isGranted != (i < *s.Retries) {
			return fmt.Errorf("retry %d was granted: %t, want %d retries", i+1, isGranted, *s.Retries)
		}
	}
	return nil
}
