package holdfast_test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"runtime"
	"runtime/pprof"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"holdfast"
	"holdfast/holdfasttest"
)

func register(client *holdfast.Client, service, id, address string) *holdfast.Registration {
	port := must(strconv.Atoi(must(url.Parse(address)).Port()))
	instance := holdfast.Instance{ID: id, Address: "127.0.0.1", Port: port}
	return must(client.Register(background, service, instance, holdfast.RegisterOptions{}))
}

func echo(t *testing.T, name string) string {
	return serve(t, func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "%s %s%s %s", name, r.Host, r.URL, must(io.ReadAll(r.Body)))
	}).URL
}

func bodyOf(response *http.Response, err error) string {
	defer must(response, err).Body.Close()
	return string(must(io.ReadAll(response.Body)))
}

func TestTheTransportBalancesRequestsAndFollowsTheRegistry(t *testing.T) {
	client := connect(t, at(holdfasttest.Start(t).Endpoint))
	caller := http.Client{Transport: client.Transport(nil)}
	first := register(client, "web", "a", echo(t, "a"))
	register(client, "web", "b", echo(t, "b"))
	request := must(http.NewRequest(http.MethodGet, "http://web.service.holdfast/x?y", nil))
	bodies := []string{bodyOf(caller.Do(request)), bodyOf(caller.Do(request))}
	slices.Sort(bodies)
	wantEqual(t, bodies, []string{"a web.service.holdfast/x?y ", "b web.service.holdfast/x?y "})
	wantEqual(t, request.URL.Host, "web.service.holdfast")

	wantError(t, first.Close(background), nil)
	eventually(t, "only b receives requests", func() bool {
		return bodyOf(caller.Do(request))[:1]+bodyOf(caller.Do(request))[:1] == "bb"
	})
	wantEqual(t, bodyOf(caller.Get("http://Web.Service.HOLDFAST.:81/")), "b Web.Service.HOLDFAST.:81/ ")
	register(client, "WEB", "c", echo(t, "c"))
	wantEqual(t, bodyOf(caller.Get("http://WEB.service.holdfast/"))[:1], "c")
	wantEqual(t, bodyOf(caller.Get(echo(t, "direct")))[:6], "direct")
	_, err := caller.Get("http://missing.service.holdfast/")
	wantError(t, err, holdfast.ErrServiceNotFound)
}

func TestTheTransportRepeatsOnlyRequestsThatAreSafeToRepeat(t *testing.T) {
	client := connect(t, at(holdfasttest.Start(t).Endpoint))
	var received atomic.Int32
	crashing := serve(t, func(http.ResponseWriter, *http.Request) {
		received.Add(1)
		panic(http.ErrAbortHandler)
	})
	register(client, "crashing", "a", crashing.URL)
	register(client, "crashing", "b", echo(t, "b"))
	stopped := serve(t, nil)
	register(client, "refusing", "a", stopped.URL)
	register(client, "refusing", "b", echo(t, "b"))
	stopped.Close()
	// Two calls through a new transport try each instance first once.
	failures := func(method, service string) (count int) {
		caller, host := http.Client{Transport: client.Transport(nil)}, service+".service.holdfast/"
		for i := 0; i < 2; i++ {
			request := must(http.NewRequest(method, "http://"+host, strings.NewReader("order")))
			response, err := caller.Do(request)
			if err != nil {
				count++
			} else {
				wantEqual(t, bodyOf(response, nil), "b "+host+" order")
			}
		}
		return count
	}
	wantEqual(t, failures(http.MethodPost, "refusing"), 0)
	wantEqual(t, failures(http.MethodGet, "crashing"), 0)
	wantEqual(t, failures(http.MethodPost, "crashing"), 1)
	wantEqual(t, received.Load(), 2)
}

func TestAStreamedBodyIsSentAfterARefusedConnectionAndItsErrorsExcludeNothing(t *testing.T) {
	const target = "http://web.service.holdfast/"
	client := connect(t, at(holdfasttest.Start(t).Endpoint))
	stopped := serve(t, nil)
	register(client, "web", "stopped", stopped.URL)
	for _, name := range []string{"a", "b", "c"} {
		register(client, "web", name, serve(t, func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			fmt.Fprintf(w, "%s %s", name, body)
		}).URL)
	}
	stopped.Close()
	caller := http.Client{Transport: client.Transport(nil)}
	wantSpread := func() {
		seen := map[string]bool{}
		for i := 0; i < 12; i++ {
			body, writer := io.Pipe()
			go func() { io.WriteString(writer, "order"); writer.Close() }()
			seen[bodyOf(caller.Post(target, "text/plain", body))] = true
		}
		wantEqual(t, seen, map[string]bool{"a order": true, "b order": true, "c order": true})
	}
	wantSpread()
	for i := 0; i < 12; i++ {
		_, err := caller.Post(target, "text/plain", iotest.ErrReader(io.ErrUnexpectedEOF))
		wantEqual(t, err != nil, true)
		invalid := must(http.NewRequest(http.MethodGet, target, nil))
		invalid.Header.Set("X-Name", "two\nlines")
		_, err = caller.Do(invalid)
		wantEqual(t, err != nil, true)
	}
	wantSpread()
}

func TestTLSKeepsHTTP2AndTheChecksOfTheBase(t *testing.T) {
	const target = "https://my_web.service.holdfast/"
	client := connect(t, at(holdfasttest.Start(t).Endpoint))
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, r.Proto, " ", r.TLS.ServerName)
	}))
	server.EnableHTTP2 = true
	server.StartTLS() // The certificate is valid for the address.
	t.Cleanup(server.Close)
	register(client, "my_web", "a", server.URL)
	get := func(base http.RoundTripper, options holdfast.TransportOptions) (*http.Response, error) {
		return (&http.Client{Transport: client.TransportWith(base, options)}).Get(target)
	}
	base := server.Client().Transport.(*http.Transport)
	wantEqual(t, bodyOf(get(base, holdfast.TransportOptions{})), "HTTP/2.0 my_web.service.holdfast")
	wantEqual(t, bodyOf(get(roundTripFunc(base.RoundTrip), holdfast.TransportOptions{})), "HTTP/2.0 ")
	_, err := get(roundTripFunc(base.RoundTrip), holdfast.TransportOptions{RequireServiceName: true})
	wantMessage(t, err, holdfast.ErrInvalidArgument, "RequireServiceName needs")

	pinned, errNotPinned := base.Clone(), errors.New("not pinned")
	pinned.TLSClientConfig.VerifyConnection = func(state tls.ConnectionState) error {
		return fmt.Errorf("%d chain: %w", len(state.VerifiedChains), errNotPinned)
	}
	_, err = get(pinned, holdfast.TransportOptions{})
	wantEqual(t, errors.Is(err, errNotPinned) && strings.Contains(err.Error(), "1 chain"), true)
}

type roundTripFunc func(*http.Request) (*http.Response, error)

func (f roundTripFunc) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func TestTheTransportAvoidsAHungInstance(t *testing.T) {
	const limit, target = 300 * time.Millisecond, "http://web.service.holdfast"
	client := connect(t, at(holdfasttest.Start(t).Endpoint))
	hung := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/body" {
			w.(http.Flusher).Flush()
		}
		hang(w, r)
	})
	register(client, "web", "hung", hung.URL)
	register(client, "web", "b", "http://127.0.0.1:1")
	register(client, "web", "c", "http://127.0.0.1:2")
	// The healthy instances respond from memory, so that a slow machine cannot make them time out.
	base := roundTripFunc(func(r *http.Request) (*http.Response, error) {
		if "http://"+r.URL.Host == hung.URL && r.URL.Path != "/open" {
			return hung.Client().Transport.RoundTrip(r)
		}
		return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, nil
	})
	failures := func(timeout time.Duration, path string, newContext func() context.Context) (count int) {
		caller := http.Client{Transport: client.Transport(base)}
		bodyOf(caller.Get(target + "/open"))
		caller.Timeout = timeout
		for i := 0; i < 60; i++ {
			response, err := caller.Do(must(http.NewRequestWithContext(newContext(), "GET", target+path, nil)))
			if err == nil {
				_, err = io.ReadAll(response.Body)
				response.Body.Close()
			}
			if err != nil {
				count++
			}
		}
		return count
	}
	for name, count := range map[string]int{
		"Client.Timeout": failures(limit, "/", context.Background),
		"a deadline":     failures(0, "/", func() context.Context { return within(t, limit) }),
		"a hung body":    failures(limit, "/body", context.Background),
	} {
		if t.Logf("with %s, %d of 60 calls failed", name, count); count < 3 || count > 8 {
			t.Fail()
		}
	}
	cancelled, cancel := context.WithCancel(background)
	cancel()
	wantEqual(t, failures(0, "/", func() context.Context { return cancelled }), 60) // No attempt starts.
}

type readFunc func([]byte) (int, error)

func (f readFunc) Read(p []byte) (int, error) { return f(p) }

// A movableDeadline is a context whose deadline a test can set.
type movableDeadline struct {
	context.Context
	at time.Time
}

func (c *movableDeadline) Deadline() (time.Time, bool) { return c.at, !c.at.IsZero() }

func TestAnInterruptedReadIsAFailureOnlyIfTheBodyHasStalled(t *testing.T) {
	const ms, events = time.Millisecond, "Text/Event-Stream; charset=utf-8"
	const success, nothing, failure = 0, 1, 2 // the failures in a row, after one earlier failure
	endpoint := holdfasttest.Start(t).Endpoint
	register(connect(t, at(endpoint)), "web", "a", "http://127.0.0.1:1")
	for _, c := range []struct {
		end, contentType string
		before, waited   time.Duration
		want             int
	}{
		{"cancel", "", 0, 100 * ms, failure}, {"cancel", "", 0, 99 * ms, nothing},
		{"cancel", "", 200 * ms, 201 * ms, failure}, {"cancel", "", 200 * ms, 200 * ms, nothing},
		{"deadline", "", 200 * ms, 201 * ms, failure}, {"deadline", "", 200 * ms, 200 * ms, nothing},
		{"close", "", 0, 100 * ms, failure}, {"close", "", 0, 99 * ms, nothing},
		{"cancel", events, 0, 100 * ms, nothing}, {"close", events, 0, 100 * ms, nothing},
		{"deadline", events, 0, 100 * ms, failure},
		{"break", events, 200 * ms, 0, failure}, {"close without a read", "", 200 * ms, 0, success},
	} {
		client, clock := connectWithClock(t, at(endpoint))
		cancellable, cancel := context.WithCancel(background)
		ctx, status := &movableDeadline{Context: cancellable}, http.StatusInternalServerError
		var body io.ReadCloser
		transport := client.Transport(roundTripFunc(func(*http.Request) (*http.Response, error) {
			clock.Advance(c.before / 2)
			return &http.Response{StatusCode: status, Header: http.Header{"Content-Type": {c.contentType}},
				Body: io.NopCloser(readFunc(func([]byte) (int, error) {
					switch clock.Advance(c.waited); c.end {
					case "cancel":
						cancel()
					case "deadline":
						ctx.at = time.Now()
					case "close":
						body.Close()
					}
					return 0, io.ErrUnexpectedEOF
				}))}, nil
		}))
		request := must(http.NewRequest(http.MethodGet, "http://web.service.holdfast/", nil))
		must(transport.RoundTrip(request)).Body.Close()
		status = http.StatusOK
		body = must(transport.RoundTrip(request.WithContext(ctx))).Body
		if clock.Advance(c.before / 2); c.end != "close without a read" {
			_, err := io.ReadAll(body)
			wantEqual(t, err, io.ErrUnexpectedEOF)
		}
		body.Close()
		cancel()
		if got := transport.Failures("web"); got != c.want || transport.OpenCalls("web") != 0 {
			t.Errorf("%+v: %d failures and %d open calls", c, got, transport.OpenCalls("web"))
		}
	}
}

func TestACallIsOpenUntilItsBodyEnds(t *testing.T) {
	client := connect(t, at(holdfasttest.Start(t).Endpoint))
	for service, usesHTTP2 := range map[string]bool{"http1": false, "http2": true} {
		server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.WriteHeader(must(strconv.Atoi(r.URL.Path[1:])))
			io.WriteString(w, r.URL.RawQuery)
		}))
		server.EnableHTTP2 = usesHTTP2
		server.StartTLS()
		t.Cleanup(server.Close)
		register(client, service, "a", server.URL)
		transport := client.Transport(server.Client().Transport)
		send := func(method, path string, wantOpen int) io.ReadCloser {
			t.Helper()
			request := must(http.NewRequest(method, "https://"+service+".service.holdfast/"+path, nil))
			body := must(transport.RoundTrip(request)).Body
			t.Cleanup(func() { body.Close() })
			wantEqual(t, transport.OpenCalls(service), wantOpen)
			return body
		}
		send("HEAD", "200?text", 0)
		send("GET", "204", 0)
		send("GET", "200", 0)
		send("GET", "500?text", 0)
		read, unread := send("GET", "200?text", 1), send("GET", "200?text", 2)
		must(io.ReadAll(read))
		wantEqual(t, transport.OpenCalls(service), 1)
		read.Close()
		wantEqual(t, transport.OpenCalls(service), 1)
		unread.Close()
		wantEqual(t, transport.OpenCalls(service), 0)
	}
}

func TestAResolverReturnsAllPropertiesAndFiltersByTag(t *testing.T) {
	client := connect(t, at(holdfasttest.Start(t).Endpoint))
	instance := holdfast.Instance{ID: "a", Address: "::1", Port: 80, Ports: map[string]int{"metrics": 81},
		Tags: []string{"blue"}, Metadata: map[string]string{"k": "v"}, Zone: "z", Version: "1", Weight: 3,
		Health: holdfast.Warning, Note: "slow", StrictHealth: true}
	must(client.Register(background, "web", instance, holdfast.RegisterOptions{}))
	register(client, "web", "untagged", "http://127.0.0.1:1")
	wantEqual(t, must(client.Resolver(background, "web", "blue")).Instances(), []holdfast.Instance{instance})
	wantEqual(t, instance.HostPort(), "[::1]:80")
}

func TestAnInstanceWhoseConnectionHangsReceivesOneCall(t *testing.T) {
	client := connect(t, at(holdfasttest.Start(t).Endpoint))
	register(client, "web", "hung", "http://127.0.0.1:1")
	register(client, "web", "healthy", echo(t, "healthy"))
	ended, end := context.WithCancel(background)
	defer end()
	results := make(chan string, 100)
	base := &http.Transport{DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
		if address == "127.0.0.1:1" {
			results <- "hung"
			<-ended.Done()
			return nil, ended.Err()
		}
		return (&net.Dialer{}).DialContext(ctx, network, address)
	}}
	caller, counts := http.Client{Transport: client.Transport(base)}, map[string]int{}
	request := must(http.NewRequestWithContext(ended, http.MethodGet, "http://web.service.holdfast/", nil))
	for i := 0; i < 40; i++ {
		go func() {
			if response, err := caller.Do(request); err == nil {
				results <- strings.Fields(bodyOf(response, nil))[0]
			}
		}()
		counts[receive(t, results)]++
	}
	wantEqual(t, counts, map[string]int{"hung": 1, "healthy": 39})
}

func TestConcurrentRequestsShareAResolverWithTagsAndACacheFile(t *testing.T) {
	server, file := holdfasttest.Start(t), filepath.Join(t.TempDir(), "web")
	client := connect(t, at(server.Endpoint))
	register(client, "web", "untagged", echo(t, "untagged"))
	port := must(strconv.Atoi(must(url.Parse(echo(t, "tagged"))).Port()))
	instance := holdfast.Instance{ID: "tagged", Address: "127.0.0.1", Port: port, Tags: []string{"web-v2"}}
	must(client.Register(background, "web", instance, holdfast.RegisterOptions{}))
	var resolvers atomic.Int32
	options := holdfast.TransportOptions{ResolverOptions: func(service string) holdfast.ResolverOptions {
		resolvers.Add(1)
		return holdfast.ResolverOptions{Tags: []string{service + "-v2"}, CacheFile: file}
	}}
	cutOff := connect(t, holdfast.Options{Endpoints: []string{serve(t, hang).URL}, Timeout: 4 * time.Second})
	for _, client := range []*holdfast.Client{client, cutOff} {
		transport, bodies := client.TransportWith(nil, options), make(chan string, 10)
		caller := http.Client{Transport: transport}
		for i := 0; i < cap(bodies); i++ {
			go func() { bodies <- bodyOf(caller.Get("http://web.service.holdfast/")) }()
		}
		for i := 0; i < cap(bodies); i++ {
			wantEqual(t, receive(t, bodies), "tagged web.service.holdfast/ ")
		}
		wantEqual(t, resolvers.Swap(0), 1)
		transport.Close()
		_, err := caller.Get("http://web.service.holdfast/")
		wantError(t, err, holdfast.ErrClosed)
	}
}

func TestADiscardedTransportLeavesNoGoroutines(t *testing.T) {
	client := connect(t, at(holdfasttest.Start(t).Endpoint))
	register(client, "web", "a", echo(t, "a"))
	count := func() int { // Goroutines inherit the label of their creator.
		var profile strings.Builder
		must(0, pprof.Lookup("goroutine").WriteTo(&profile, 1))
		return strings.Count(profile.String(), `"owner":"transport"`)
	}
	var transport *holdfast.Transport
	pprof.Do(background, pprof.Labels("owner", "transport"), func(context.Context) {
		transport = client.Transport(nil)
		bodyOf((&http.Client{Transport: transport}).Get("http://web.service.holdfast/"))
	})
	wantEqual(t, count() > 0, true)
	runtime.KeepAlive(transport)
	eventually(t, "the goroutines have ended", func() bool {
		runtime.GC()
		return count() == 0
	})
}
