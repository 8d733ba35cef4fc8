package main

import (
	"fmt"
	"runtime"
	"sync/atomic"
	"time"

	"holdfast"
)

// concurrently runs n tasks, and returns the number of successes and the first error.
func concurrently(n int, task func(i int) error) (succeeded int, first error) {
	results := make(chan error)
	for i := 0; i < n; i++ {
		go func(i int) { results <- task(i) }(i)
	}
	for i := 0; i < n; i++ {
		if err := <-results; err == nil {
			succeeded++
		} else if first == nil {
			first = err
		}
	}
	return succeeded, first
}

func contend(c *call) (object, error) {
	holders := make([]atomic.Int32, c.Locks)
	var overlaps atomic.Int32
	succeeded, err := concurrently(c.Tasks, func(i int) error {
		i %= c.Locks
		lock, err := c.client.Lock(c.ctx, fmt.Sprint("contend/", i), holdfast.WithTTL(c.TTL.duration()))
		if err != nil {
			return err
		}
		if holders[i].Add(1) > 1 {
			overlaps.Add(1)
		}
		runtime.Gosched()
		holders[i].Add(-1)
		return lock.Release(c.ctx)
	})
	result := object{"succeeded": succeeded, "overlaps": overlaps.Load(), "error": ""}
	if err != nil {
		result["error"] = err.Error()
	}
	return result, nil
}

func cycles(c *call) (object, error) {
	var started atomic.Int64
	start := time.Now()
	_, err := concurrently(c.Workers, func(int) error {
		for n := started.Add(1); n <= int64(c.Count); n = started.Add(1) {
			lock, err := c.client.Lock(c.ctx, fmt.Sprint(c.Prefix, n))
			if err == nil {
				err = lock.Release(c.ctx)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
	return object{"seconds": time.Since(start).Seconds()}, err
}
