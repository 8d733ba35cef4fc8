package holdfast

import (
	"context"
	"errors"
)

// A RunOutcome is the result of RunOnce.
type RunOutcome string

const (
	// Ran means that this call ran the job.
	Ran RunOutcome = "ran"
	// ClaimedElsewhere means that another call has claimed the run. Its job may be running, or may have failed.
	ClaimedElsewhere RunOutcome = "claimed_elsewhere"
	// RunUnknown means that this call did not run the job, but may have used up the run. In that case, no other
	// client runs the job either.
	RunUnknown RunOutcome = "unknown"
)

// A RunResult is the result of RunOnceResult.
type RunResult struct {
	Outcome RunOutcome
	// Lost is true if the job ran but lost its lock, so it may have overlapped with another holder.
	Lost bool
}

// RunOnce runs job under the lock name, unless a client has already claimed the run, such as "2027-01-31".
// RunOnce waits while an earlier run holds the lock. The job receives Lock.Context, and a failed job is not
// repeated.
//
// With the outcome Ran, the error is that of the job. Any other error comes with an empty outcome, and means
// that this call has not claimed the run. To find out whether the job lost its lock, use RunOnceResult.
func (c *Client) RunOnce(ctx context.Context, name, run string, job func(context.Context, *Lock) error,
	options ...LockOption) (RunOutcome, error) {
	result, err := c.RunOnceResult(ctx, name, run, job, options...)
	return result.Outcome, err
}

// RunOnceResult is like RunOnce, and also reports whether the job lost its lock.
func (c *Client) RunOnceResult(ctx context.Context, name, run string, job func(context.Context, *Lock) error,
	options ...LockOption) (result RunResult, err error) {
	if job == nil {
		return result, reject(ErrInvalidArgument, "the job of RunOnce is nil; pass a function, or use Lock with Once")
	}
	lock, err := c.Lock(ctx, name, withOption(options, Once(run))...)
	switch {
	case errors.Is(err, ErrLockHeld):
		return RunResult{Outcome: ClaimedElsewhere}, nil
	case errors.Is(err, ErrUnknown):
		return RunResult{Outcome: RunUnknown}, nil
	case err != nil:
		return result, err
	}
	defer func() { result.Lost = errors.Is(lock.Release(ctx), ErrLockLost) }()
	return RunResult{Outcome: Ran}, lock.runWork(nil, func() error { return job(lock.Context(), lock) })
}
