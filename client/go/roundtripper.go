package holdfast

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	serviceSuffix      = ".service.holdfast"
	maxServices        = 256
	maxServiceAttempts = 3
)

// A Transport is an http.RoundTripper that calls services by name. It sends a request for the host
// NAME.service.holdfast to an instance of the service NAME, and any other request to its own host.
//
// After a connection error or a timeout, the transport calls Resolver.ReportFailure. Timeouts include
// http.Client.Timeout and the deadline of the request's context, also while the response body is read. The
// transport sets no time limit for a response, so a caller needs a timeout to detect a hung instance.
//
// While time remains, the transport tries up to two more instances. A request that may have reached an
// instance is repeated only if its method is GET, HEAD or OPTIONS, or if it has an Idempotency-Key header. A
// response is never repeated, whatever its status.
//
// The instance's port replaces a port in the URL. With https, the instance's certificate must match the
// instance's address, unless the base transport sets a ServerName.
type Transport struct {
	client *Client
	base   http.RoundTripper

	mu        sync.Mutex
	resolvers map[string]*cachedResolver
}

type cachedResolver struct {
	*Resolver
	used time.Time
}

// Transport returns a transport that sends requests through base. If base is nil, the transport uses its own
// connections and ignores proxy variables. Client.Close stops the resolvers and closes the idle connections.
func (c *Client) Transport(base http.RoundTripper) *Transport {
	if base == nil {
		own := &http.Transport{
			DialContext:         (&net.Dialer{Timeout: 2 * connectTimeout}).DialContext,
			ForceAttemptHTTP2:   true,
			MaxIdleConnsPerHost: 32,
			IdleConnTimeout:     time.Minute,
			TLSHandshakeTimeout: 10 * time.Second,
		}
		if ctx, leave, err := c.enter(context.Background()); err == nil {
			go func() {
				defer leave()
				<-ctx.Done()
				own.CloseIdleConnections()
			}()
		}
		base = own
	}
	return &Transport{client: c, base: base, resolvers: map[string]*cachedResolver{}}
}

// RoundTrip implements http.RoundTripper.
func (t *Transport) RoundTrip(request *http.Request) (*http.Response, error) {
	host := request.URL.Hostname()
	if !strings.HasSuffix(host, serviceSuffix) {
		return t.base.RoundTrip(request)
	}
	ctx, body := request.Context(), request.Body
	resolver, err := t.resolver(ctx, strings.TrimSuffix(host, serviceSuffix))
	for attempt := 1; err == nil; attempt++ {
		if isOverdue(ctx) { // No instance is at fault.
			err = context.DeadlineExceeded
			break
		}
		var instance Instance
		if instance, err = resolver.Pick(); err != nil {
			break
		}
		routed := request.Clone(ctx)
		routed.URL.Host, routed.Body = instance.HostPort(), body
		if routed.Host == "" {
			routed.Host = request.URL.Host
		}
		response, failed := t.base.RoundTrip(routed)
		if failed == nil {
			// The body of an upgraded connection must remain an io.Writer.
			if _, upgraded := response.Body.(io.Writer); !upgraded && response.Body != nil &&
				response.Body != http.NoBody {
				response.Body = &watchedBody{ReadCloser: response.Body, request: request,
					report: func() { resolver.ReportFailure(instance) }}
			}
			return response, nil
		}
		if isCancelled(request) {
			return nil, failed
		}
		resolver.ReportFailure(instance)
		if hasEnded(ctx) || attempt == maxServiceAttempts || !canRepeat(request, failed) {
			return nil, failed
		}
		if body = nil; request.GetBody != nil {
			body, err = request.GetBody()
		}
	}
	if body != nil {
		body.Close()
	}
	return nil, err
}

// isCancelled distinguishes a cancellation from a timeout. http.Client.Timeout sets a deadline, but can close
// request.Cancel before the context ends.
func isCancelled(request *http.Request) bool {
	//lint:ignore SA1019 Callers can still cancel a request with this field.
	return !isOverdue(request.Context()) && (request.Context().Err() != nil || isDone(request.Cancel))
}

// A watchedBody reports an instance that hangs or fails after it has sent the response header.
type watchedBody struct {
	io.ReadCloser
	request *http.Request
	report  func()
	closed  atomic.Bool
}

func (b *watchedBody) Read(p []byte) (int, error) {
	isInTime := !hasEnded(b.request.Context()) // A slow reader is not the fault of the instance.
	n, err := b.ReadCloser.Read(p)
	if err != nil && err != io.EOF && isInTime && !b.closed.Load() && !isCancelled(b.request) {
		b.report()
	}
	return n, err
}

func (b *watchedBody) Close() error {
	b.closed.Store(true)
	return b.ReadCloser.Close()
}

func canRepeat(request *http.Request, err error) bool {
	if request.Body != nil && request.Body != http.NoBody && request.GetBody == nil {
		return false
	}
	switch request.Method {
	case "", http.MethodGet, http.MethodHead, http.MethodOptions:
		return true
	}
	var failed *net.OpError
	return errors.As(err, &failed) && failed.Op == "dial" || request.Header.Get("Idempotency-Key") != ""
}

// resolver opens a resolver on the first request for a service, and evicts the least recently used resolver.
func (t *Transport) resolver(ctx context.Context, service string) (*Resolver, error) {
	t.mu.Lock()
	cached := t.resolvers[service]
	if cached != nil && !isDone(cached.subscription.done) {
		cached.used = time.Now()
		t.mu.Unlock()
		return cached.Resolver, nil
	}
	t.mu.Unlock()
	opened, err := t.client.Resolver(ctx, service)
	if err != nil {
		return nil, err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if cached = t.resolvers[service]; cached != nil { // A concurrent request was faster.
		opened.Close()
		return cached.Resolver, nil
	}
	if t.resolvers[service] = (&cachedResolver{opened, time.Now()}); len(t.resolvers) > maxServices {
		oldest := opened.service
		for name, other := range t.resolvers {
			if other.used.Before(t.resolvers[oldest].used) {
				oldest = name
			}
		}
		t.resolvers[oldest].Close()
		delete(t.resolvers, oldest)
	}
	return opened, nil
}
