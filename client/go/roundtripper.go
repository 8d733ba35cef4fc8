package holdfast

import (
	"context"
	"net"
	"net/http"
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
	client  *Client
	base    http.RoundTripper
	options TransportOptions

	mu       sync.Mutex
	services map[string]*calledService
}

// A calledService is the state of a Transport for one service.
type calledService struct {
	*Resolver
	used  time.Time // guarded by Transport.mu
	pools tlsPools
}

// Transport returns a transport that sends requests through base. If base is nil, the transport uses its own
// connections and ignores proxy variables. Client.Close stops the resolvers and closes the idle connections.
func (c *Client) Transport(base http.RoundTripper) *Transport {
	return c.TransportWith(base, TransportOptions{})
}

// TransportWith is like Transport, but accepts options.
func (c *Client) TransportWith(base http.RoundTripper, options TransportOptions) *Transport {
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
	return &Transport{client: c, base: base, options: options, services: map[string]*calledService{}}
}

// RoundTrip implements http.RoundTripper.
func (t *Transport) RoundTrip(request *http.Request) (*http.Response, error) {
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
		a := &callAttempt{request: request, resolver: service.Resolver, base: t.base}
		if err = t.route(a, service, tried); err != nil {
			break
		}
		response, failed := a.send(body)
		tried = append(tried, a.instance.ID)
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
	if a.instance, err = service.pick(tried); err == nil && a.request.URL.Scheme == "https" {
		a.base, err = service.pools.get(t, service.Resolver, a.instance.Address)
	}
	return err
}

// service opens a resolver on the first request for a service, and evicts the least recently used resolver.
func (t *Transport) service(ctx context.Context, name string) (*calledService, error) {
	t.mu.Lock()
	known := t.services[name]
	if known != nil && !isDone(known.subscription.done) {
		known.used = time.Now()
		t.mu.Unlock()
		return known, nil
	}
	t.mu.Unlock()
	resolver, err := t.client.ResolverWith(ctx, name, ResolverOptions{Near: t.options.Near})
	if err != nil {
		return nil, err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if known = t.services[name]; known != nil { // A concurrent request was faster.
		resolver.Close()
		return known, nil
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
