package holdfast_test

import (
	"crypto/sha256"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"holdfast"
	"holdfast/holdfasttest"
)

// serveStaleList plays a member without a quorum. Only the watch for a stale list receives an instance.
func serveStaleList(t *testing.T) string {
	return serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/streams/watch" {
			io.WriteString(w, `event: started
data: {"clusterId": 7, "heartbeatMs": 60000}

event: service
data: {"id": "stale", "revision": 9, "complete": true, "changes": [{"instance": {"id": "listed"}}]}

`)
			if strings.Contains(string(must(io.ReadAll(r.Body))), "stale") {
				return
			}
		}
		hang(w, r)
	}).URL
}

func TestACacheFileThatCannotBeComparedIsPreferredToAMember(t *testing.T) {
	t.Parallel()
	var cases sync.WaitGroup
	for position, want := range map[string]string{`"clusterId": 7, "revision": 8`: "listed",
		`"clusterId": 7`: "cached", `"clusterId": 0, "revision": 8`: "cached"} {
		position, want, file := position, want, filepath.Join(t.TempDir(), "web")
		body := `{"query": "go service \"web\" tags []", "data": {` + position + `, "instances": [{"ID": "cached"}]}}`
		must(0, os.WriteFile(file, fmt.Appendf(nil, "holdfast-cache 1 %x\n%s", sha256.Sum256([]byte(body)), body), 0o600))
		client := connect(t, holdfast.Options{Endpoints: []string{serveStaleList(t)}, Timeout: 12 * time.Second,
			ErrorLog: log.New(io.Discard, "", 0)})
		cases.Go(func() {
			resolver := must(client.ResolverWith(background, "web", holdfast.ResolverOptions{CacheFile: file}))
			if got := must(resolver.Pick()).ID; got != want {
				t.Errorf("with %s, got the instance %q", position, got)
			}
		})
	}
	cases.Wait()
}

func TestABurstOfResolversReadsOnFewConnections(t *testing.T) {
	var reads atomic.Int32
	member := forwardTo(holdfasttest.Start(t).Endpoint)
	client := connect(t, at(serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/v1/registry/resolve" {
			member.ServeHTTP(w, r)
			return
		}
		reads.Add(1)
		hang(w, r)
	}).URL))
	for i := int32(1); i <= 4; i++ {
		go client.Resolver(background, "web")
		eventually(t, "the read arrives", func() bool { return reads.Load() == i })
	}
	must(client.Resolver(background, "web"))
	wantEqual(t, reads.Load(), 4)
}

func TestAResolverUsesItsWatchAfterOneFailedRead(t *testing.T) {
	var reads atomic.Int32
	member := forwardTo(holdfasttest.Start(t).Endpoint)
	client := connect(t, at(serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/v1/registry/resolve" {
			member.ServeHTTP(w, r)
			return
		}
		reads.Add(1)
		w.WriteHeader(http.StatusServiceUnavailable)
		io.WriteString(w, `{"error": {"code": "overloaded", "message": "injected"}}`)
	}).URL))
	resolver := must(client.Resolver(background, "web"))
	wantEqual(t, []any{reads.Load(), resolver.Stale()}, []any{1, false})
}
