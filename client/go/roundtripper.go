package holdfast

import (
	"context"
	"net"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"time"
)

const (
	serviceSuffix      = ".service.holdfast"
	maxServices        = 256
	maxServiceAttempts = 3
)

// TransportOptions configures TransportWith.
type TransportOptions struct {
	// Near is the caller's zone. See ResolverOptions.
	Near string
	// RequireServiceName accepts only a certificate for NAME.service.holdfast. A certificate for the address
	// cannot reveal that another service has taken over the address.
	RequireServiceName bool
	// ResolverOptions returns the tags and the cache file of a service. It is optional, and is called when the
	// transport opens the service's resolver. An empty Near in the result selects the transport's zone.
	ResolverOptions func(service string) ResolverOptions
}

// A Transport is an http.RoundTripper that calls services by name. It sends a request for the host
// NAME.service.holdfast to the address and port of an instance of the service NAME, and any other request to
// its own host. The file docs/internals/client-protocol.md#routing specifies the exclusion of instances and the retries.
//
// The transport sets no time limit for a response, so a caller needs http.Client.Timeout or a deadline to
// detect a hung instance. A request that may have reached an instance is repeated only if its method is GET,
// HEAD or OPTIONS, or if it has an Idempotency-Key header. A response is never repeated, whatever its status.
//
// With https, the instance's certificate must be valid for NAME.service.holdfast or for the instance's
// address. Accepting the name needs a base that is nil, or an *http.Transport without a TLS dialer, a
// ServerName or InsecureSkipVerify. Any other base verifies certificates in its own way, so put middleware
// around the Transport instead of below it.
type Transport struct {
	client    *Client
	base      http.RoundTripper
	options   TransportOptions
	closeBase context.CancelFunc // nil if the base belongs to the application

	mu       sync.Mutex
	services map[string]*calledService // nil after Close
	openings map[string]*opening
}

// An opening lets the concurrent first requests for a service share one resolver, and thus one read.
type opening struct {
	done chan struct{}
	err  error // constant once done is closed; nil if the other requests should try again
}

// A calledService is the state of a Transport for one service.
type calledService struct {
	*Resolver
	used  time.Time // guarded by Transport.mu
	pools tlsPools
}

// Transport returns a transport that sends requests through base. If base is nil, the transport uses its own
// connections and ignores proxy variables. Create one transport and share it.
func (c *Client) Transport(base http.RoundTripper) *Transport {
	return c.TransportWith(base, TransportOptions{})
}

// TransportWith is like Transport, but accepts options.
func (c *Client) TransportWith(base http.RoundTripper, options TransportOptions) *Transport {
	t := &Transport{client: c, base: base, options: options, services: map[string]*calledService{},
		openings: map[string]*opening{}}
	if base == nil {
		own := &http.Transport{
			DialContext:         (&net.Dialer{Timeout: 2 * connectTimeout}).DialContext,
			ForceAttemptHTTP2:   true,
			MaxIdleConnsPerHost: 32,
			IdleConnTimeout:     time.Minute,
			TLSHandshakeTimeout: 10 * time.Second,
		}
		if ctx, leave, err := c.enter(context.Background()); err == nil {
			ctx, t.closeBase = context.WithCancel(ctx)
			context.AfterFunc(ctx, func() {
				defer leave()
				own.CloseIdleConnections()
			})
		}
		t.base = own
	}
	// No goroutine may refer to t, or the finalizer would never run.
	runtime.SetFinalizer(t, func(t *Transport) { go t.Close() })
	return t
}

// Close stops the resolvers and closes the transport's own connections once they are idle. Later requests for
// services fail with ErrClosed. Client.Close and the garbage collection of the transport free the same resources.
func (t *Transport) Close() {
	t.mu.Lock()
	services := t.services
	t.services = nil
	t.mu.Unlock()
	for _, service := range services {
		service.Close()
	}
	if t.closeBase != nil {
		t.closeBase()
	}
}

// RoundTrip implements http.RoundTripper.
func (t *Transport) RoundTrip(request *http.Request) (*http.Response, error) {
	defer runtime.KeepAlive(t)
	host := strings.TrimSuffix(request.URL.Hostname(), ".")
	end := len(host) - len(serviceSuffix)
	if end < 0 || !strings.EqualFold(host[end:], serviceSuffix) {
		return t.base.RoundTrip(request)
	}
	name, body := host[:end], request.Body
	service, err := t.service(request.Context(), name)
	// Host names ignore case, but service names do not, so a service with exactly this name takes precedence.
	if lower := strings.ToLower(name); err == nil && lower != name && len(service.Instances()) == 0 {
		service, err = t.service(request.Context(), lower)
	}
	if err == nil {
		service.countRequest()
	}
	for tried := []string(nil); err == nil; {
		a := &callAttempt{request: request, resolver: service.Resolver, base: t.base, clock: t.client.keeper.clock}
		if err = t.route(a, service, tried); err != nil {
			break
		}
		response, failed := a.send(body)
		tried = append(tried, a.call.Instance.ID)
		if failed == nil || len(tried) == maxServiceAttempts || !a.mayRepeat() {
			a.body.release()
			return response, failed
		}
		body, err = a.nextBody()
	}
	if body != nil {
		body.Close()
	}
	return nil, err
}

// route chooses the instance and the connection pool of an attempt.
func (t *Transport) route(a *callAttempt, service *calledService, tried []string) (err error) {
	if err = abandonment(a.request); err != nil { // No instance is at fault.
		return err
	}
	if a.call = service.balancer.open(tried); a.call == nil {
		return service.noInstance()
	}
	if a.request.URL.Scheme == "https" {
		if a.base, err = service.pools.get(t, service.Resolver, a.call.Instance.Address); err != nil {
			a.call.Close()
		}
	}
	return err
}

var errTransportClosed = reject(ErrClosed, "the transport or its client is closed")

// service opens a resolver on the first request for a service.
func (t *Transport) service(ctx context.Context, name string) (*calledService, error) {
	for {
		t.mu.Lock()
		known, o := t.services[name], t.openings[name]
		switch {
		case t.services == nil, known != nil && isDone(known.subscription.done):
			t.mu.Unlock()
			return nil, errTransportClosed
		case known != nil:
			known.used = time.Now()
			t.mu.Unlock()
			return known, nil
		case o == nil:
			o = &opening{done: make(chan struct{})}
			t.openings[name] = o
			t.mu.Unlock()
			return t.open(ctx, name, o)
		}
		t.mu.Unlock()
		select {
		case <-o.done:
			if o.err != nil {
				return nil, o.err
			}
		case <-ctx.Done():
			return nil, interrupted(ctx, "opening a resolver")
		}
	}
}

// open completes the opening, and evicts the least recently used resolver.
func (t *Transport) open(ctx context.Context, name string, o *opening) (*calledService, error) {
	defer func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.openings, name)
		close(o.done)
	}()
	var options ResolverOptions
	if t.options.ResolverOptions != nil {
		options = t.options.ResolverOptions(name)
	}
	if options.Near == "" {
		options.Near = t.options.Near
	}
	resolver, err := t.client.ResolverWith(ctx, name, options)
	if err != nil {
		if !hasEnded(ctx) { // The deadline of one request must not fail the other requests.
			o.err = err
		}
		return nil, err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.services == nil {
		resolver.Close()
		return nil, errTransportClosed
	}
	opened := &calledService{Resolver: resolver, used: time.Now()}
	if t.services[name] = opened; len(t.services) > maxServices {
		oldest := opened
		for _, other := range t.services {
			if other.used.Before(oldest.used) {
				oldest = other
			}
		}
		oldest.Close()
		delete(t.services, oldest.service)
	}
	return opened, nil
}
