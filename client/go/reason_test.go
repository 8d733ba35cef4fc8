package holdfast_test

import (
	"context"
	"fmt"
	"io/fs"
	"strings"
	"testing"

	"holdfast"
)

type fakeReason struct{ Kind, Text string }

func TestARejectedReasonIsDroppedAndAnAmbiguousReleaseStillCounts(t *testing.T) {
	m := startFakeMember(t, "locks/release")
	lock, _ := m.hold()
	lock.MarkFailed("replaced")
	lock.MarkFailed("\xff" + strings.Repeat("é", 300))
	done := make(chan error, 1)
	go func() { done <- lock.Release(background) }()
	want := &fakeReason{"failed", "\uFFFD" + strings.Repeat("é", 199)}
	ambiguous := m.next("locks/release")
	ambiguous.output <- "{"
	rejected := m.next("locks/release")
	rejected.reject(holdfast.ErrNotEnabled)
	plain := m.next("locks/release")
	plain.reject(holdfast.ErrNotHolder)
	wantEqual(t, ambiguous.Reason, want)
	wantEqual(t, rejected.Reason, want)
	wantEqual(t, plain.Reason == nil, true)
	wantError(t, receive(t, done), nil)
}

func TestADeregistrationDropsItsReasonBeforeItsSequence(t *testing.T) {
	m := startFakeMember(t, "registry/deregister")
	registration, done := m.register(), make(chan error, 1)
	registration.MarkFailed("broken")
	go func() { done <- registration.Close(background) }()
	first := m.next("registry/deregister")
	first.reject(holdfast.ErrInvalidArgument)
	second := m.next("registry/deregister")
	second.reject(holdfast.ErrInvalidArgument)
	third := m.next("registry/deregister")
	third.respond(0, 2)
	wantEqual(t, []bool{first.Reason != nil, second.Reason != nil, third.Reason != nil}, []bool{true, false, false})
	wantEqual(t, []uint64{first.Sequence, second.Sequence, third.Sequence}, []uint64{2, 2, 0})
	wantError(t, receive(t, done), nil)
}

func TestTheReasonOfAJob(t *testing.T) {
	broken := fmt.Errorf("secret: %w", &fs.PathError{Err: fs.ErrNotExist})
	for name, c := range map[string]struct {
		level int32
		job   func(lock *holdfast.Lock, stop func()) error
		want  any
	}{
		"success":   {12, func(*holdfast.Lock, func()) error { return nil }, nil},
		"error":     {12, func(*holdfast.Lock, func()) error { return broken }, &fakeReason{"failed", "fs.PathError"}},
		"low level": {11, func(*holdfast.Lock, func()) error { return broken }, nil},
		"panic":     {12, func(*holdfast.Lock, func()) error { panic("secret") }, &fakeReason{"failed", "panic"}},
		"cancelled": {12, func(*holdfast.Lock, func()) error { return context.Canceled }, nil},
		"stopped":   {12, func(_ *holdfast.Lock, stop func()) error { stop(); return broken }, nil},
		"marked": {12, func(l *holdfast.Lock, _ func()) error { l.MarkFailed("mine"); return broken },
			&fakeReason{"failed", "mine"}},
	} {
		t.Run(name, func(t *testing.T) {
			m, panicked := startFakeMember(t), make(chan bool, 1)
			m.level.Store(c.level)
			ctx, stop := context.WithCancel(background)
			defer stop()
			go func() {
				defer func() { panicked <- recover() == "secret" }()
				m.client.RunOnce(ctx, "a", "today",
					func(_ context.Context, lock *holdfast.Lock) error { return c.job(lock, stop) }, longTTL)
			}()
			m.expect("locks/enqueue").respond(7, 7)
			wantEqual(t, m.next("locks/release").Reason, c.want)
			wantEqual(t, receive(t, panicked), name == "panic")
		})
	}
}
