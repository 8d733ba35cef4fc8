package holdfast

import "context"

// withCancelCause is context.WithCancelCause, with causes that also match context.Canceled.
func withCancelCause(parent context.Context) (context.Context, func(cause error)) {
	ctx, cancel := context.WithCancelCause(parent)
	return ctx, func(cause error) {
		if cause != nil {
			cause = cancellation{cause}
		}
		cancel(cause)
	}
}

// A cancellation matches context.Canceled, because libraries such as net/http return the cause instead of the
// context's error, and their callers test for context.Canceled.
type cancellation struct{ error }

func (c cancellation) Is(target error) bool { return target == context.Canceled }
func (c cancellation) Unwrap() error        { return c.error }
