package holdfast

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/netip"
	"net/url"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

const (
	connectTimeout  = time.Second
	maxConnectTime  = 4 * time.Second
	maxMessageBytes = 64 << 20 // of a response or an event
)

type dialFunc func(ctx context.Context, network, address string) (net.Conn, error)

// A dialer opens and tracks all connections to the cluster.
type dialer struct {
	secure      *tlsDialer // nil without TLS
	proxy       func(*http.Request) (*url.URL, error)
	roundTrip   *atomicDuration
	heldLocks   *atomic.Int32
	clientName  string         // percent-encoded
	connectTime atomicDuration // of the last new connection for a call or a stream

	mu    sync.Mutex
	conns map[*trackedConn]struct{} // nil after close
}

type trackedConn struct {
	net.Conn
	dialer *dialer
}

func (c *trackedConn) Close() error {
	c.dialer.mu.Lock()
	delete(c.dialer.conns, c)
	c.dialer.mu.Unlock()
	return c.Conn.Close()
}

// linkDelay extends the limits of connections and streams, which must also work before the first renewal.
func (d *dialer) linkDelay() time.Duration {
	return max(d.roundTrip.get(), min(d.connectTime.get(), maxConnectTime))
}

// measured makes dial update connectTime, unless the connections are for renewals.
func (d *dialer) measured(p pool, dial dialFunc) dialFunc {
	if p == renewalPool {
		return dial
	}
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		start := time.Now()
		conn, err := dial(ctx, network, address)
		elapsed := time.Since(start)
		if cause := net.Error(nil); ctx.Err() != nil || errors.As(err, &cause) && cause.Timeout() {
			elapsed = max(elapsed, d.connectTime.get()) // The elapsed time is only a lower bound.
		}
		d.connectTime.set(elapsed)
		return conn, err
	}
}

func (d *dialer) dial(ctx context.Context, network, address string, limit time.Duration) (net.Conn, error) {
	var limited net.Dialer
	if _, err := netip.ParseAddrPort(address); err == nil { // The name of a proxy can need a slow lookup.
		limited.Timeout = limit + d.linkDelay()
	}
	conn, err := limited.DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.conns == nil {
		conn.Close()
		return nil, net.ErrClosed
	}
	tracked := &trackedConn{conn, d}
	d.conns[tracked] = struct{}{}
	return tracked, nil
}

// close closes every connection. CloseIdleConnections would miss those that are being opened or returned.
func (d *dialer) close() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for conn := range d.conns {
		conn.Conn.Close()
	}
	d.conns = nil
}

func (d *dialer) scheme() string {
	if d.secure == nil {
		return "http"
	}
	return "https"
}

// usesProxy reports whether the requests for a HOST:PORT go through a proxy.
func (d *dialer) usesProxy(name string) bool {
	if d.proxy == nil {
		return false
	}
	proxy, err := d.proxy(&http.Request{Method: http.MethodPost, Header: http.Header{},
		URL: &url.URL{Scheme: d.scheme(), Host: name, Path: "/v1/"}})
	return proxy != nil || err != nil
}

// A pool identifies one of the connection pools of a route.
type pool int

const (
	callPool pool = iota
	renewalPool
	streamPool
	poolCount
)

var poolLimits = [poolCount]struct {
	maxIdle               int
	idleTime, connectTime time.Duration
}{
	callPool:    {maxCalls + reservedCalls, 5 * time.Second, connectTimeout},
	renewalPool: {2, time.Minute, maxRenewalTime},
	streamPool:  {maxCalls, time.Second, connectTimeout}, // Only a finished response leaves a connection idle.
}

// A route is the set of HTTP/1.1 connections to one endpoint, until the client leaves that endpoint.
type route struct {
	*endpoint
	scheme     string
	clientName string // see dialer
	isDetour   bool   // carries single requests while the client stays on another route
	retired    [poolCount]atomic.Bool

	// Each pool is in one of the two arrays. Streams and proxies need http.Transport, which the route calls
	// directly, because http.Client would follow redirects.
	direct     [poolCount]*connPool
	transports [poolCount]*http.Transport
}

func (d *dialer) newRoute(e *endpoint) *route {
	r := &route{endpoint: e, scheme: d.scheme(), clientName: d.clientName}
	for p, limits := range poolLimits {
		connectTime := limits.connectTime
		connect := d.measured(pool(p), func(ctx context.Context, _, _ string) (net.Conn, error) {
			return d.connect(ctx, e, connectTime)
		})
		if pool(p) == streamPool || d.proxy != nil {
			r.transports[p] = d.newTransport(e, pool(p), connect)
		} else {
			dial := func(ctx context.Context) (net.Conn, error) { return connect(ctx, "tcp", e.address) }
			r.direct[p] = &connPool{dial: dial, maxIdle: limits.maxIdle, idleTime: limits.idleTime}
		}
	}
	if renewals := r.direct[renewalPool]; renewals != nil {
		renewals.donor = r.direct[callPool] // On a slow link, a new connection could make the renewal too late.
	}
	return r
}

// newDetour returns a route that keeps no idle connections.
func (d *dialer) newDetour(e *endpoint) *route {
	r := d.newRoute(e)
	r.isDetour = true
	r.retire(callPool, renewalPool, streamPool)
	return r
}

// dialTo connects to the endpoint's address. URLs contain the host's name, for TLS and the Host header.
func (d *dialer) dialTo(e *endpoint, limit time.Duration) dialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		if address == e.host.name { // Any other address is that of a proxy.
			address = e.address
		}
		return d.dial(ctx, network, address, limit)
	}
}

// connect opens a connection without a proxy.
func (d *dialer) connect(ctx context.Context, e *endpoint, limit time.Duration) (net.Conn, error) {
	if d.secure == nil {
		return d.dial(ctx, "tcp", e.address, limit)
	}
	ctx, cancel := context.WithTimeout(ctx, 3*limit+2*d.linkDelay())
	defer cancel()
	return d.secure.dial(ctx, d.dialTo(e, limit), e.host.name, d.protocols())
}

// protocols returns the ALPN offer. A busy member gives the handshakes of lock holders their own turn.
func (d *dialer) protocols() []string {
	if d.heldLocks.Load() == 0 {
		return nil
	}
	return []string{"http/1.1", "holdfast-holder"}
}

func (d *dialer) newTransport(e *endpoint, p pool, connect dialFunc) *http.Transport {
	limits := poolLimits[p]
	t := &http.Transport{
		Proxy:                  d.proxy,
		DialContext:            d.measured(p, d.dialTo(e, limits.connectTime)),
		DisableCompression:     true,
		MaxIdleConnsPerHost:    limits.maxIdle,
		IdleConnTimeout:        limits.idleTime,
		MaxResponseHeaderBytes: 64 << 10,
	}
	if d.secure != nil && d.proxy != nil {
		t.TLSClientConfig = d.secure.config.Load().Clone()
		if p == renewalPool { // The offer cannot change later, but a client that reconnects has a new route.
			t.TLSClientConfig.NextProtos = d.protocols()
		}
	} else if d.secure != nil {
		t.DialTLSContext = connect
	}
	return t
}

// retire closes the idle connections, and each other connection when its request has finished.
func (r *route) retire(pools ...pool) {
	for _, p := range pools {
		r.retired[p].Store(true)
		if transport := r.transports[p]; transport != nil {
			transport.CloseIdleConnections()
		} else {
			r.direct[p].retire()
		}
	}
}

// limitSteps returns a context for one request, which ends if connecting or the response takes too long. The
// timer cancels the context.
func limitSteps(parent context.Context, clock clock,
	connecting, response time.Duration) (context.Context, timer, func()) {
	ctx, cancel := context.WithCancel(parent)
	timer := clock.afterFunc(connecting, cancel)
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { timer.Reset(response) }}
	return httptrace.WithClientTrace(ctx, trace), timer, func() {
		timer.Stop()
		cancel()
	}
}

// post returns the body of a response with status 200. The caller must close the body.
func (r *route) post(ctx context.Context, p pool, method, token string, body object) (io.ReadCloser, *failure) {
	text, err := encode(body)
	if err != nil {
		return nil, &failure{Code: ErrInvalidArgument, Message: err.Error()}
	}
	if token != "" && (!isToken(token) || token != trim(token)) {
		return nil, &failure{Code: ErrInvalidToken, Message: "the token is not one word", local: true}
	}
	send := r.sendDirectly
	if r.direct[p] == nil {
		send = r.sendByTransport
	}
	response, connected, err := send(ctx, p, method, token, text)
	if err != nil {
		// TLS 1.3 reports a rejected client certificate after the handshake, but the member reads no request.
		if !connected || isCertificateError(err) {
			f := fail(temporary, "cannot connect to %s: %v", r, err)
			f.unsent = true
			return nil, f
		}
		return nil, fail(ambiguous, "no response from %s: %v", r, err)
	}
	if response.StatusCode == http.StatusOK {
		return response.Body, nil
	}
	defer response.Body.Close()
	f := readFailure(r.String(), response)
	if f.status = response.StatusCode; f.Code == "overloaded" {
		f.retryAfter = retryAfter(response)
	}
	return nil, f
}

func (r *route) sendDirectly(ctx context.Context, p pool, method, token string,
	text []byte) (*http.Response, bool, error) {
	request := fmt.Appendf(make([]byte, 0, 256+len(text)), "POST /v1/%s HTTP/1.1\r\nHost: %s\r\n"+
		"User-Agent: holdfast-go\r\nContent-Type: application/json\r\nContent-Length: %d\r\n",
		method, r.host.name, len(text))
	if token != "" {
		request = fmt.Appendf(request, "Authorization: Bearer %s\r\n", token)
	}
	return r.direct[p].roundTrip(ctx, append(append(request, "\r\n"...), text...))
}

func (r *route) sendByTransport(ctx context.Context, p pool, method, token string,
	text []byte) (*http.Response, bool, error) {
	var connected atomic.Bool
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }}
	// Without GetBody, the transport cannot send the request a second time.
	request := &http.Request{
		Method:        http.MethodPost,
		URL:           &url.URL{Scheme: r.scheme, Host: r.host.name, Path: "/v1/" + method},
		Header:        http.Header{"Content-Type": {"application/json"}, "User-Agent": {"holdfast-go"}},
		Body:          io.NopCloser(bytes.NewReader(text)),
		ContentLength: int64(len(text)),
	}
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	if method == "streams/watch" {
		request.Header.Set("Holdfast-Max-Heartbeat-Ms", strconv.FormatInt(maxHeartbeatInterval.Milliseconds(), 10))
		request.Header.Set("Holdfast-Client-Name", r.clientName)
	}
	response, err := r.transports[p].RoundTrip(request.WithContext(httptrace.WithClientTrace(ctx, trace)))
	if r.retired[p].Load() {
		r.retire(p) // A new request makes http.Transport keep idle connections again.
	}
	return response, connected.Load(), err
}

// retryAfter returns 0 if the overloaded member keeps the connection and sends no hint.
func retryAfter(response *http.Response) time.Duration {
	if seconds, err := strconv.ParseUint(response.Header.Get("Retry-After"), 10, 32); err == nil && seconds > 0 {
		return min(time.Duration(seconds)*time.Second, time.Minute)
	}
	if response.Close {
		return time.Second
	}
	return 0
}

func readFailure(address string, response *http.Response) *failure {
	var body struct{ Error json.RawMessage }
	var f failure
	var hint string
	if readJSON(response.Body, &body) == nil {
		if json.Unmarshal(body.Error, &f) == nil && f.Code != "" {
			return f.fromMember(response.StatusCode)
		}
		if response.StatusCode == http.StatusBadRequest && json.Unmarshal(body.Error, &hint) == nil {
			return fail(temporary, "%s: %.200s", address, hint) // plaintext was sent to a TLS port
		}
	}
	return fail(ambiguous, "%s returned status %d without a Holdfast error", address, response.StatusCode)
}

// readJSON reads to the end of the body, so that the connection can be reused.
func readJSON(body io.Reader, result any) error {
	if complete, ok := body.(memoryBody); ok {
		return json.Unmarshal(complete.Bytes(), result)
	}
	text, err := io.ReadAll(io.LimitReader(body, maxMessageBytes))
	if err != nil {
		return err
	}
	return json.Unmarshal(text, result)
}
