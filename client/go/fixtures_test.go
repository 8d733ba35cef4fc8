package holdfast_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	"holdfast"
)

// patience limits every wait for something that must happen.
const patience = time.Minute

var background = context.Background()

// proxyTrap counts the requests to the proxy of the environment. The variables are set in TestMain, because
// net/http reads them only once.
var proxyTrap = make(chan string, 100)

func TestMain(m *testing.M) {
	trap := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case proxyTrap <- r.Host:
		default:
		}
		io.WriteString(w, `{"entries": [{"key": "k", "value": "from the proxy"}]}`)
	}))
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		if strings.HasSuffix(strings.ToUpper(name), "_PROXY") ||
			strings.HasPrefix(name, "HOLDFAST_") && name != "HOLDFAST_BIN" {
			os.Unsetenv(name)
		}
	}
	os.Setenv("HTTP_PROXY", trap.URL)
	os.Exit(m.Run())
}

// must panics on an error, which fails the test with the caller's stack.
func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func connect(t *testing.T, o holdfast.Options) *holdfast.Client {
	return connectWith(t, o, net.DefaultResolver.LookupHost)
}

func connectWith(t *testing.T, o holdfast.Options,
	lookup func(context.Context, string) ([]string, error)) *holdfast.Client {
	if o.DisableDiscovery = true; o.Timeout == 0 {
		o.Timeout = patience
	}
	client := must(holdfast.NewWithLookup(o, lookup))
	t.Cleanup(func() { client.Close() })
	return client
}

func connectWithClock(t *testing.T, o holdfast.Options) (*holdfast.Client, *holdfast.ManualClock) {
	if o.DisableDiscovery = true; o.Timeout == 0 {
		o.Timeout = patience
	}
	clock := holdfast.NewManualClock()
	client := must(holdfast.NewWithClock(o, clock))
	t.Cleanup(func() { client.Close() })
	return client, clock
}

func at(endpoint string) holdfast.Options { return holdfast.Options{Endpoints: []string{endpoint}} }

func serve(t *testing.T, handler http.HandlerFunc) *httptest.Server {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server
}

// hang sends nothing until the client gives up.
func hang(_ http.ResponseWriter, r *http.Request) {
	io.Copy(io.Discard, r.Body)
	<-r.Context().Done()
	panic(http.ErrAbortHandler)
}

func rejectWith(w http.ResponseWriter, code holdfast.Code) {
	http.Error(w, fmt.Sprintf(`{"error": {"code": %q, "message": "rejected"}}`, code), http.StatusConflict)
}

func within(t *testing.T, limit time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(background, limit)
	t.Cleanup(cancel)
	return ctx
}

// forwardTo returns a handler that passes requests on to a member.
func forwardTo(endpoint string) http.Handler {
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: endpoint})
	proxy.Transport = &http.Transport{DisableKeepAlives: true}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// The server closes the body when a stream starts, which would break a proxy that is still reading.
		if body, err := io.ReadAll(r.Body); err == nil {
			r = r.Clone(r.Context())
			r.Body = io.NopCloser(strings.NewReader(string(body)))
			proxy.ServeHTTP(w, r)
		}
	})
}

func wantError(t *testing.T, err error, targets ...error) {
	t.Helper()
	for _, target := range targets {
		if !errors.Is(err, target) {
			t.Fatalf("got the error %v, want %v", err, target)
		}
	}
	outcomes := 0
	for _, outcome := range []error{holdfast.ErrRejected, holdfast.ErrUnknown, holdfast.ErrLockLost} {
		if errors.Is(err, outcome) {
			outcomes++
		}
	}
	if err != nil && outcomes != 1 {
		t.Fatalf("the error %v matches %d outcomes", err, outcomes)
	}
}

func wantEqual(t *testing.T, got, want any) {
	t.Helper()
	if fmt.Sprintf("%+v", got) != fmt.Sprintf("%+v", want) {
		t.Fatalf("got %+v, want %+v", got, want)
	}
}

func eventually(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(patience); !condition(); time.Sleep(2 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("timed out waiting until %s", what)
		}
	}
}

func await(t *testing.T, what string, done <-chan struct{}) {
	t.Helper()
	select {
	case <-done:
	case <-time.After(patience):
		t.Fatalf("timed out waiting until %s", what)
	}
}

// post calls a member without the SDK.
func post(endpoint, method, body string) string {
	client := http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: patience}
	response := must(client.Post("http://"+endpoint+"/v1/"+method, "application/json",
		strings.NewReader(body)))
	defer response.Body.Close()
	return string(must(io.ReadAll(response.Body)))
}

func leaseCount(endpoint string) int {
	return strings.Count(post(endpoint, "leases/list", "{}"), `"ttlMs"`)
}
