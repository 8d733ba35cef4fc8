package holdfast_test

import (
	"context"
	"errors"
	"log"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"holdfast"
	"holdfast/holdfasttest"
)

// withOutage returns the options for a member whose requests fail with unavailable while down is true.
func withOutage(t *testing.T, endpoint string) (options holdfast.Options, down *atomic.Bool) {
	member, down := forwardTo(endpoint), &atomic.Bool{}
	return at(serve(t, func(w http.ResponseWriter, r *http.Request) {
		if down.Load() {
			rejectWith(w, holdfast.ErrUnavailable)
		} else {
			member.ServeHTTP(w, r)
		}
	}).URL), down
}

func TestLockCallsEndOnTimeDuringAnOutage(t *testing.T) {
	t.Parallel()
	const limit = 50 * time.Millisecond
	options, down := withOutage(t, holdfasttest.Start(t).Endpoint)
	client := connect(t, options)
	held := must(client.Lock(background, "held", longTTL))
	defer held.Release(background)
	down.Store(true)
	defer down.Store(false)
	go held.Downgrade(background) // blocks the other calls of the lock

	start := time.Now()
	_, err := client.Lock(background, "a", holdfast.WithWait(limit))
	wantError(t, err, holdfast.ErrUnavailable)
	_, err = client.TryLock(background, "a", holdfast.WithWait(limit))
	wantError(t, err, holdfast.ErrUnavailable)
	_, err = client.Campaign(background, "a", "v", holdfast.WithWait(limit))
	wantError(t, err, holdfast.ErrWaitTimedOut)
	_, err = held.Transact(within(t, limit), holdfast.Txn{})
	wantError(t, err, holdfast.ErrUnavailable, context.DeadlineExceeded)
	if elapsed := time.Since(start); elapsed > patience/2 {
		t.Errorf("the calls took %v", elapsed)
	}
}

func TestALockRequestUnderAReusedLeaseFailsDuringAnOutage(t *testing.T) {
	t.Parallel()
	options, down := withOutage(t, holdfasttest.Start(t).Endpoint)
	options.Timeout = 2 * time.Second
	client := connect(t, options)
	wantError(t, must(client.Lock(background, "a", longTTL)).Release(background), nil)
	down.Store(true)
	defer down.Store(false)
	_, err := client.Lock(within(t, patience), "a", longTTL)
	wantError(t, err, holdfast.ErrUnavailable)
	wantEqual(t, errors.Is(err, context.DeadlineExceeded), false)
}

func TestTheLatestHealthIsSentAfterAnOutageEvenWithAnInvalidNote(t *testing.T) {
	server := holdfasttest.Start(t)
	options, down := withOutage(t, server.Endpoint)
	registration := register(connect(t, options), "web", "a", "http://127.0.0.1:1")
	invalid := strings.Repeat("x", 100000)
	wantError(t, registration.SetHealth(background, holdfast.Critical, invalid), holdfast.ErrRejected)
	down.Store(true)
	for _, health := range []holdfast.Health{holdfast.Critical, holdfast.Critical, holdfast.Warning} {
		wantEqual(t, registration.SetHealth(within(t, 100*time.Millisecond), health, invalid) != nil, true)
	}
	down.Store(false)
	eventually(t, "the health arrives", func() bool {
		return strings.Contains(post(server.Endpoint, "registry/resolve", `{"service": "web"}`), `"warning"`)
	})
}

// A blockedLog accepts lines only after resume is closed.
type blockedLog struct {
	resume chan struct{}
	text   strings.Builder
}

func (b *blockedLog) Write(line []byte) (int, error) {
	<-b.resume
	return b.text.Write(line)
}

func TestABlockedLoggerDelaysNoCallAndReceivesEachEventOnce(t *testing.T) {
	output := &blockedLog{resume: make(chan struct{})}
	member := forwardTo(holdfasttest.Start(t).Endpoint)
	var reads atomic.Int32
	clock := holdfast.NewManualClock()
	options := at(serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/config/get" && reads.Add(1) <= 3 {
			clock.Suspend(time.Hour)
			panic(http.ErrAbortHandler)
		}
		member.ServeHTTP(w, r)
	}).URL)
	options.ErrorLog, options.Timeout, options.DisableDiscovery = log.New(output, "", 0), patience, true
	client := must(holdfast.NewWithClock(options, clock))
	lock := must(client.Lock(background, "a", longTTL))
	_, err := client.Get(background, "k")
	wantError(t, err, holdfast.ErrKeyNotFound)
	await(t, "the lock is lost", lock.Lost())
	close(output.resume)
	wantError(t, lock.Release(background), holdfast.ErrLockLost)
	client.Close()
	for _, phrase := range []string{"lost the lock", "cluster is unavailable", "cluster is available again"} {
		wantEqual(t, strings.Count(output.text.String(), phrase), 1)
	}
}
