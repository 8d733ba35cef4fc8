package holdfast

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"sync"
	"sync/atomic"
	"time"
)

const (
	connectTimeout  = time.Second
	maxMessageBytes = 64 << 20 // of a response or an event
)

type dialFunc func(ctx context.Context, network, address string) (net.Conn, error)

// A pool sends single attempts over its own HTTP/1.1 connections. It calls http.Transport directly, because
// http.Client would follow redirects.
type pool struct {
	scheme    string
	transport *http.Transport

	mu    sync.Mutex
	conns map[*pooledConn]struct{} // nil after close
}

func newPool(secure *tlsDialer, proxy func(*http.Request) (*url.URL, error)) *pool {
	p := &pool{scheme: "http", conns: map[*pooledConn]struct{}{}}
	p.transport = &http.Transport{
		Proxy:                  proxy,
		DialContext:            p.dial,
		DisableCompression:     true,
		MaxIdleConnsPerHost:    maxCalls,
		IdleConnTimeout:        time.Minute,
		MaxResponseHeaderBytes: 64 << 10,
	}
	if secure == nil {
		return p
	}
	p.scheme = "https"
	if proxy != nil {
		p.transport.TLSClientConfig = secure.reload()
		return p
	}
	p.transport.DialTLSContext = func(ctx context.Context, _, address string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, 3*connectTimeout)
		defer cancel()
		return secure.dial(ctx, p.dial, address)
	}
	return p
}

type pooledConn struct {
	net.Conn
	pool *pool
}

func (c *pooledConn) Close() error {
	c.pool.mu.Lock()
	delete(c.pool.conns, c)
	c.pool.mu.Unlock()
	return c.Conn.Close()
}

func (p *pool) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := (&net.Dialer{Timeout: connectTimeout}).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.conns == nil {
		conn.Close()
		return nil, net.ErrClosed
	}
	pooled := &pooledConn{conn, p}
	p.conns[pooled] = struct{}{}
	return pooled, nil
}

// close closes every connection. CloseIdleConnections would miss those that are being opened or returned.
func (p *pool) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for conn := range p.conns {
		conn.Conn.Close()
	}
	p.conns = nil
}

// post returns the body of a response with status 200. The caller must close the body.
func (p *pool) post(ctx context.Context, address, method, token string,
	body object) (io.ReadCloser, *failure) {
	text, err := encode(body)
	if err != nil {
		return nil, &failure{Code: ErrInvalidArgument, Message: err.Error()}
	}
	var connected atomic.Bool
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }}
	// Without GetBody, the transport cannot send the request a second time.
	request := &http.Request{
		Method:        http.MethodPost,
		URL:           &url.URL{Scheme: p.scheme, Host: address, Path: "/v1/" + method},
		Header:        http.Header{"Content-Type": {"application/json"}, "User-Agent": {"holdfast-go"}},
		Body:          io.NopCloser(bytes.NewReader(text)),
		ContentLength: int64(len(text)),
	}
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := p.transport.RoundTrip(request.WithContext(httptrace.WithClientTrace(ctx, trace)))
	if err != nil {
		// TLS 1.3 reports a rejected client certificate after the handshake, but the member reads no request.
		if !connected.Load() || isCertificateError(err) {
			return nil, fail(temporary, "cannot connect to %s: %v", address, err)
		}
		return nil, fail(ambiguous, "no response from %s: %v", address, err)
	}
	if response.StatusCode == http.StatusOK {
		return response.Body, nil
	}
	defer response.Body.Close()
	return nil, readFailure(address, response)
}

func readFailure(address string, response *http.Response) *failure {
	var body struct{ Error json.RawMessage }
	var f failure
	var hint string
	if readJSON(response.Body, &body) == nil {
		if json.Unmarshal(body.Error, &f) == nil && f.Code != "" {
			return f.classify(response.StatusCode)
		}
		if response.StatusCode == http.StatusBadRequest && json.Unmarshal(body.Error, &hint) == nil {
			return fail(temporary, "%s: %.200s", address, hint) // plaintext was sent to a TLS port
		}
	}
	return fail(ambiguous, "%s returned status %d without a Holdfast error", address, response.StatusCode)
}

// readJSON reads to the end of the body, so that the connection can be reused.
func readJSON(body io.Reader, result any) error {
	text, err := io.ReadAll(io.LimitReader(body, maxMessageBytes))
	if err != nil {
		return err
	}
	return json.Unmarshal(text, result)
}
