package holdfast

import (
	"context"
	"errors"
	"fmt"
	"strings"
)

const maxReasonLength = 200 // in characters

// An endReason explains a release, a deregistration or a revocation. An ordinary end has no reason.
type endReason struct {
	Kind string `json:"kind"`
	Text string `json:"text,omitempty"`
}

func failedWith(text string) *endReason {
	return &endReason{"failed", strings.ToValidUTF8(fmt.Sprintf("%.*s", maxReasonLength, text), "\uFFFD")}
}

// MarkFailed makes a later Release report that the work has failed. The cluster's events show up to 200 bytes of
// text, so do not include secrets. MarkFailed sends no request, and the last call counts.
func (l *Lock) MarkFailed(text string) {
	if l.hold != nil {
		l.reason.Store(failedWith(text))
	}
}

// MarkFailed is like Lock.MarkFailed, for the deregistration by Close, Drain or Client.Close.
func (r *Registration) MarkFailed(text string) { r.reason.Store(failedWith(text)) }

// runWork runs the application's work, and marks the lock as failed after an error or a panic. An earlier mark
// takes precedence, and a requested stop is not a failure. askedToResign is nil except for a leadership.
func (l *Lock) runWork(askedToResign <-chan struct{}, work func() error) error {
	text := "panic" // Only recover returns the type, but recovering would change the crash report.
	defer func() {
		if text != "" && l.Context().Err() == nil && !isDone(askedToResign) {
			l.reason.CompareAndSwap(nil, failedWith(text))
		}
	}()
	err := work()
	if text = ""; err != nil && !errors.Is(err, context.Canceled) {
		text = errorTypeName(err)
	}
	return err
}

// errorTypeName skips the wrappers of fmt.Errorf, whose type is the same for all causes.
func errorTypeName(err error) string {
	name := strings.TrimPrefix(fmt.Sprintf("%T", err), "*")
	if name == "fmt.wrapError" && errors.Unwrap(err) != nil {
		return errorTypeName(errors.Unwrap(err))
	}
	return name
}
