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

func TestARepeatedReleaseHasTheLastReasonInValidForm(t *testing.T) {
	m := startFakeMember(t, "locks/release")
	lock, _ := m.hold()
	lock.MarkFailed("replaced")
	lock.MarkFailed("\xff" + strings.Repeat("é", 300))
	done := make(chan error, 1)
	go func() { done <- lock.Release(background) }()
	want := &fakeReason{"failed", "\uFFFD" + strings.Repeat("é", 199)}
	ambiguous := m.next("locks/release")
	ambiguous.output <- "{"
	repeated := m.next("locks/release")
	repeated.reject(holdfast.ErrNotHolder)
	wantEqual(t, ambiguous.Reason, want)
	wantEqual(t, repeated.Reason, want)
	wantError(t, receive(t, done), nil)
}

func TestTheReasonOfAJob(t *testing.T) {
	broken := fmt.Errorf("secret: %w", &fs.PathError{Err: fs.ErrNotExist})
	for name, c := range map[string]struct {
		job  func(lock *holdfast.Lock, stop func()) error
		want any
	}{
		"success":   {func(*holdfast.Lock, func()) error { return nil }, nil},
		"error":     {func(*holdfast.Lock, func()) error { return broken }, &fakeReason{"failed", "fs.PathError"}},
		"panic":     {func(*holdfast.Lock, func()) error { panic("secret") }, &fakeReason{"failed", "panic"}},
		"cancelled": {func(*holdfast.Lock, func()) error { return context.Canceled }, nil},
		"stopped":   {func(_ *holdfast.Lock, stop func()) error { stop(); return broken }, nil},
		"marked": {func(l *holdfast.Lock, _ func()) error { l.MarkFailed("mine"); return broken },
			&fakeReason{"failed", "mine"}},
	} {
		t.Run(name, func(t *testing.T) {
			m, panicked := startFakeMember(t), make(chan bool, 1)
			ctx, stop := context.WithCancel(background)
			defer stop()
			go func() {
				defer func() { panicked <- recover() == "secret" }()
				m.client.RunOnce(ctx, "a", "today",
					func(_ context.Context, lock *holdfast.Lock) error { return c.job(lock, stop) }, longTTL)
			}()
			m.expect("locks/enqueue").output <- `{"token": 7, "runStarted": true}`
			wantEqual(t, m.next("locks/release").Reason, c.want)
			wantEqual(t, receive(t, panicked), name == "panic")
		})
	}
}
