package main

import (
	"context"
	"errors"

	"holdfast"
)

var errWorkFailed = errors.New("the work failed on request")

type runningWork struct {
	lock   *holdfast.Lock
	result chan error
}

// workUntilFinish is the work of lead and the job of run_once.
func (c *call) workUntilFinish(ctx context.Context, lock *holdfast.Lock) error {
	result := make(chan error, 1)
	c.keep(runningWork{lock, result})
	c.emit("started", object{"token": lock.Token()})
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		c.emit("interrupted", object{})
		return <-result
	}
}

func finish(c *call) (object, error) {
	var result error
	if c.Fail {
		result = errWorkFailed
	} else if c.Release != nil {
		other := &request{Handle: c.Release, ctx: c.ctx}
		_, result = release(&call{c.adapter, other, c.client})
	}
	c.opened().(runningWork).result <- result
	return nil, nil
}

func describeWork(result object, err error) (object, error) {
	if errors.Is(err, errWorkFailed) {
		return object{"failed": true}, nil
	}
	return result, err
}

func lead(c *call) (object, error) {
	work := func(ctx context.Context, l *holdfast.Leadership) error { return c.workUntilFinish(ctx, l.Lock) }
	return describeWork(nil, c.client.Lead(c.ctx, c.Name, string(c.Value), work, lockOptions(c)...))
}

func runOnce(c *call) (object, error) {
	run, err := c.client.RunOnceResult(c.ctx, c.Name, c.Run, c.workUntilFinish, lockOptions(c)...)
	result := object{"outcome": run.Outcome}
	if run.Lost {
		result["lost"] = true
	}
	return describeWork(result, err)
}

func drain(c *call) (object, error) {
	return nil, c.opened().(*holdfast.Registration).Drain(c.ctx, c.Wait.duration())
}

func (c *call) validate(s *holdfast.Snapshot) (int, error) {
	if n := s.Int(c.Validate, 1); n > 0 {
		return n, nil
	}
	return 0, errors.New("must be positive")
}

func (c *call) emitInstances(instances []holdfast.Instance) {
	ids := make([]string, len(instances))
	for i, instance := range instances {
		ids[i] = instance.ID
	}
	c.emit("instances", object{"ids": ids})
}
