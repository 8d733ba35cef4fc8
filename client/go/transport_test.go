package holdfast_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"holdfast"
	"holdfast/holdfasttest"
)

// withProxiedName returns an address of the same loopback server to which net/http applies proxy variables.
// Only the exact name "localhost" and loopback IP addresses are exempt.
func withProxiedName(url string) string { return strings.Replace(url, "127.0.0.1", "LOCALHOST", 1) }

func TestProxyVariablesApplyOnlyOnRequest(t *testing.T) {
	member := serve(t, func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `{"entries": [{"key": "k", "value": "direct"}]}`)
	})
	options := at(withProxiedName(member.URL))
	client := connect(t, options)
	wantEqual(t, must(client.Get(background, "k")).Value, "direct")
	must((&http.Client{Transport: client.Transport(nil)}).Get(withProxiedName(member.URL))).Body.Close()
	wantEqual(t, len(proxyTrap), 0)

	options.Proxy = http.ProxyFromEnvironment
	wantEqual(t, must(connect(t, options).Get(background, "k")).Value, "from the proxy")
	wantEqual(t, "http://"+<-proxyTrap, withProxiedName(member.URL))
}

func TestShortRequestsAreLimitedButRenewalsReleasesAndStreamsAreNot(t *testing.T) {
	const limit, calls = 64, 150
	member, resume := forwardTo(holdfasttest.Start(t).Endpoint), make(chan struct{})
	var reads, renewals atomic.Int32
	client, clock := connectWithClock(t, at(serve(t, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/v1/config/get":
			reads.Add(1)
			<-resume
			io.WriteString(w, `{"entries": [{"key": "k"}]}`)
			return
		case "/v1/leases/keepAlive":
			renewals.Add(1)
		}
		member.ServeHTTP(w, r)
	}).URL))
	defer must(client.Lock(background, "a", longTTL)).Release(background)
	held, results := must(client.Lock(background, "b", longTTL)), make(chan error, calls)
	func() {
		defer close(resume)
		for i := 0; i < calls; i++ {
			go func() {
				_, err := client.Get(background, "k")
				results <- err
			}()
		}
		eventually(t, "all slots are in use", func() bool { return reads.Load() >= limit })
		must(client.Watch(background, holdfast.Key("k"), 0)).Close()
		wantError(t, held.Release(background), nil)
		clock.Suspend(untilRenewal)
		eventually(t, "the lease is renewed", func() bool { return renewals.Load() > 0 })
		ctx, cancel := context.WithTimeout(background, 10*time.Millisecond)
		defer cancel()
		_, err := client.Get(ctx, "k")
		wantError(t, err, holdfast.ErrUnavailable)
		wantEqual(t, reads.Load(), limit)
	}()
	for i := 0; i < calls; i++ {
		wantError(t, <-results, nil)
	}
}

func TestRedirectsAreNotFollowed(t *testing.T) {
	target := serve(t, func(http.ResponseWriter, *http.Request) { t.Error("the redirect was followed") })
	for _, status := range []int{http.StatusFound, http.StatusTemporaryRedirect} {
		ctx, cancel := context.WithCancel(background)
		var requests atomic.Int32
		member := serve(t, func(w http.ResponseWriter, r *http.Request) {
			if requests.Add(1) == 2 {
				cancel()
			}
			http.Redirect(w, r, target.URL, status)
		})
		_, err := connect(t, holdfast.Options{Endpoints: []string{member.URL}, Token: "t"}).Get(ctx, "k")
		wantError(t, err, holdfast.ErrCancelled, context.Canceled)
		wantEqual(t, strings.Contains(err.Error(), "returned status 30"), true)
	}
}

// A full cluster grants no session, so a write whose connection breaks must not be sent again. The connection
// is a reused one, on which net/http would repeat some requests.
func TestAWriteWithoutASessionIsSentOnce(t *testing.T) {
	var writes atomic.Int32
	member := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/v1/leases/grant" {
			writes.Add(1)
			panic(http.ErrAbortHandler)
		}
		http.Error(w, `{"error": {"code": "disk_full", "message": "full"}}`, http.StatusInsufficientStorage)
	})
	_, err := connect(t, at(member.URL)).Delete(background, holdfast.Key("k"))
	wantError(t, err, holdfast.ErrUnknown)
	wantEqual(t, writes.Load(), 1)
}

func TestOnlyTheStateMachineSettlesAnAmbiguousWrite(t *testing.T) {
	member := forwardTo(holdfasttest.Start(t).Endpoint)
	for code, settles := range map[holdfast.Code]bool{holdfast.ErrRevisionMismatch: true,
		holdfast.ErrPermissionDenied: false, holdfast.ErrInvalidArgument: false, "future_code": false} {
		var writes atomic.Int32
		front := serve(t, func(w http.ResponseWriter, r *http.Request) {
			switch {
			case r.URL.Path != "/v1/config/put":
				member.ServeHTTP(w, r)
			case writes.Add(1) == 1:
				http.Error(w, "the balancer timed out", http.StatusServiceUnavailable)
			default:
				rejectWith(w, code)
			}
		})
		_, err := connect(t, at(front.URL)).Put(background, "k", "v")
		wantEqual(t, errors.Is(err, holdfast.ErrUnknown), !settles)
		var rejected *holdfast.RejectedError
		wantEqual(t, errors.As(err, &rejected) || errors.Is(err, code), settles)
	}
}

// A lateContext is past its deadline, but its timer has not fired.
type lateContext struct{ context.Context }

func (lateContext) Deadline() (time.Time, bool) { return time.Now().Add(-time.Second), true }

func TestALateTimerCausesNoInvalidTimeout(t *testing.T) {
	for _, left := range []time.Duration{-time.Second, 0, 1} {
		wantEqual(t, holdfast.MemberTimeout(left), 1)
	}
	client := connect(t, at(serve(t, func(http.ResponseWriter, *http.Request) { t.Error("request") }).URL))
	_, err := client.Get(lateContext{within(t, 100*time.Millisecond)}, "k")
	wantError(t, err, holdfast.ErrUnavailable)
}

func TestUnknownEventsAreIgnoredAndIncompleteEventsAreDiscarded(t *testing.T) {
	const (
		watching = `event: watching
data: {"id": "0", "startRevision": 5, "seen": {"clusterId": "18446744073709551615"}}

`
		future = ": comment\n\nevent: future\ndata: {\"changes\": 1}\n\n"
		keys   = `event: keys
data: {"id": "0", "changes": [{"entry": {"value": "VALUE"}}], "nextRevision": 6}
`
	)
	var streams atomic.Int32
	member := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if streams.Add(1) == 1 {
			io.WriteString(w, watching+strings.Replace(keys, "VALUE", "incomplete", 1))
		} else if body := string(must(io.ReadAll(r.Body))); strings.Contains(body, "18446744073709551615") {
			io.WriteString(w, watching+future+keys+"\n")
		}
	})
	watch := must(connect(t, at(member.URL)).Watch(background, holdfast.Key("k"), 0))
	ctx, cancel := context.WithTimeout(background, time.Minute)
	defer cancel()
	wantEqual(t, must(watch.Next(ctx)).Changes[0].Value, "VALUE")
}
