package holdfast_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"holdfast"
)

// A fakeMember handles leases, and lets the test write the responses to lock requests and streams.
type fakeMember struct {
	t        *testing.T
	client   *holdfast.Client
	requests chan *fakeRequest
}

type fakeRequest struct {
	Acquire struct {
		Lock           string
		Lease, Attempt uint64
	}
	Watches []struct {
		ID     string
		Claims struct{ Group uint64 }
	}

	path   string
	output chan string
}

func startFakeMember(t *testing.T) *fakeMember { return startFakeMemberWith(t, holdfast.Options{}) }

func startFakeMemberWith(t *testing.T, options holdfast.Options) *fakeMember {
	m := &fakeMember{t: t, requests: make(chan *fakeRequest, 100)}
	var leases atomic.Int32
	member := serve(t, func(w http.ResponseWriter, r *http.Request) {
		request := &fakeRequest{path: r.URL.Path, output: make(chan string, 100)}
		must(0, json.Unmarshal(must(io.ReadAll(r.Body)), request))
		if request.Acquire.Lock == "" && request.Watches == nil {
			fmt.Fprintf(w, `{"lease": %d, "ttlMs": 600000}`, leases.Add(1))
			return
		}
		for m.requests <- request; ; w.(http.Flusher).Flush() {
			select {
			case text := <-request.output:
				if strings.HasPrefix(text, `{"error"`) {
					w.WriteHeader(http.StatusForbidden)
				}
				if io.WriteString(w, text); !strings.HasPrefix(text, "event:") {
					return
				}
			case <-r.Context().Done():
				return
			}
		}
	})
	options.Endpoints = []string{member.URL}
	m.client = connect(t, options)
	return m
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
