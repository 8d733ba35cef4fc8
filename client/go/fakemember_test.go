package holdfast_test

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"holdfast"
)

// A fakeMember lets the test write the responses to lock requests, streams and the scripted methods. It rejects
// unscripted probes, and accepts all other requests.
type fakeMember struct {
	t        *testing.T
	client   *holdfast.Client
	clock    *holdfast.ManualClock
	requests chan *fakeRequest // lock requests and streams
	calls    sync.Map          // a channel for each other method
	held     []*holdfast.Lock  // released when the test ends
}

type fakeRequest struct {
	Acquire struct {
		Lock                     string
		Lease, Attempt, Sequence uint64
		Inside, Around           []uint64
	}
	Watches []struct {
		ID     string
		Claims struct{ Group uint64 }
	}
	Call                            struct{ TimeoutMs int64 }
	Leases                          []uint64
	Claims                          []fakeClaim
	Instance                        struct{ Health string }
	Reason                          *fakeReason
	Lease, Attempt, Sequence, TTLMs uint64

	path, connection string
	output           chan string
	closed           <-chan struct{}
}

type fakeClaim struct {
	Attempt, Token        uint64
	Downgrading, Finished bool
}

func startFakeMember(t *testing.T, scripted ...string) *fakeMember {
	return startFakeMemberWith(t, holdfast.Options{ErrorLog: log.New(io.Discard, "", 0)}, scripted...)
}

func startFakeMemberWith(t *testing.T, options holdfast.Options, scripted ...string) *fakeMember {
	m := &fakeMember{t: t, requests: make(chan *fakeRequest, 100)}
	var leases atomic.Int32
	var isOver atomic.Bool
	member := serve(t, func(w http.ResponseWriter, r *http.Request) {
		request := &fakeRequest{path: r.URL.Path, connection: r.RemoteAddr, output: make(chan string, 100),
			closed: r.Context().Done()}
		must(0, json.Unmarshal(must(io.ReadAll(r.Body)), request))
		method := strings.TrimPrefix(r.URL.Path, "/v1/")
		if method == keepAlive && len(request.Leases) == 0 {
			if m.queue(probe) <- request; !strings.Contains(fmt.Sprint(scripted), probe) {
				request.reject(holdfast.ErrUnavailable)
			}
		} else if request.Acquire.Lock != "" || request.Watches != nil {
			m.requests <- request
		} else if m.queue(method) <- request; isOver.Load() || !strings.Contains(fmt.Sprint(scripted), method) {
			request.output <- fmt.Sprintf(`{"lease": %d, "ttlMs": %d, "featureLevel": 14}`,
				leases.Add(1), request.TTLMs)
		}
		request.writeResponse(w)
	})
	options.Endpoints = []string{member.URL}
	m.client, m.clock = connectWithClock(t, options)
	t.Cleanup(func() {
		isOver.Store(true)
		member.CloseClientConnections()
		for _, lock := range m.held {
			lock.Release(background)
		}
	})
	return m
}

func (r *fakeRequest) writeResponse(w http.ResponseWriter) {
	for ; ; w.(http.Flusher).Flush() {
		select {
		case text := <-r.output:
			if strings.HasPrefix(text, `{"error"`) {
				w.WriteHeader(http.StatusForbidden)
			}
			if io.WriteString(w, text); !strings.HasPrefix(text, "event:") {
				return
			}
		case <-r.closed:
			return
		}
	}
}

func (m *fakeMember) queue(method string) chan *fakeRequest {
	calls, _ := m.calls.LoadOrStore(method, make(chan *fakeRequest, 1000))
	return calls.(chan *fakeRequest)
}

// next returns the next request for a method that is neither a lock request nor a stream.
func (m *fakeMember) next(method string) *fakeRequest {
	m.t.Helper()
	return receive(m.t, m.queue(method))
}

func receive[T any](t *testing.T, values <-chan T) (value T) {
	t.Helper()
	select {
	case value = <-values:
	case <-time.After(patience):
		t.Fatalf("timed out waiting for a %T", value)
	}
	return value
}

func (m *fakeMember) expect(method string) *fakeRequest {
	m.t.Helper()
	r := receive(m.t, m.requests)
	wantEqual(m.t, r.path, "/v1/"+method)
	if strings.HasPrefix(method, "streams/") {
		r.event("started", `"heartbeatMs": 60000`)
	}
	return r
}

// lock starts a lock cycle. The result is the token or the error.
func (m *fakeMember) lock(name string) (enqueue *fakeRequest, result chan any) {
	result = make(chan any, 1)
	go func() {
		if lock, err := m.client.Lock(background, name, longTTL); err != nil {
			result <- err
		} else {
			result <- must(lock.Token(), lock.Release(background))
		}
	}()
	return m.expect("locks/enqueue"), result
}

func (r *fakeRequest) respond(token, revision int) {
	r.output <- fmt.Sprintf(`{"token": %d, "revision": %d}`, token, revision)
}

func (r *fakeRequest) grantLease(ttl time.Duration) {
	r.output <- fmt.Sprintf(`{"lease": 1, "ttlMs": %d, "featureLevel": 14}`, ttl.Milliseconds())
}

func (r *fakeRequest) reject(code holdfast.Code) {
	r.output <- fmt.Sprintf(`{"error": {"code": %q}}`, string(code))
}

func (r *fakeRequest) event(name, fields string) {
	if r.Watches != nil {
		fields += fmt.Sprintf(`, "id": %q`, r.Watches[0].ID)
	}
	r.output <- fmt.Sprintf("event: %s\ndata: {%s}\n\n", name, fields)
}

// claim returns the claims field of an event that lists the claim of this request.
func (r *fakeRequest) claim(fields string) string {
	return fmt.Sprintf(`"claims": [{"lock": %q, "lease": %d, "attempt": "%d", %s}]`,
		r.Acquire.Lock, r.Acquire.Lease, r.Acquire.Attempt, fields)
}
