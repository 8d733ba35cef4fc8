// Package holdfastgrpc resolves gRPC targets of the form holdfast:///SERVICE to the instances of a service.
package holdfastgrpc

import (
	"context"
	"errors"
	"fmt"
	"math/rand"
	"net/url"
	"path/filepath"
	"time"

	"google.golang.org/grpc/resolver"

	"holdfast"
)

const (
	minPause = 250 * time.Millisecond
	maxPause = 4 * time.Second
)

// Options configures all targets of a builder.
type Options struct {
	// Tags selects the instances that have all these tags.
	Tags []string
	// PortName selects a port from Instance.Ports, and skips instances without that port. The default is
	// Instance.Port.
	PortName string
	// CacheDir is an existing directory for one cache file per service, so that a connection can start while
	// the cluster is unavailable. Builders with different tags need different directories.
	CacheDir string
}

// NewBuilder returns the resolver of the scheme "holdfast". Pass the result to grpc.WithResolvers or
// resolver.Register. Keep the client open for as long as the gRPC connections are in use.
func NewBuilder(client *holdfast.Client, options Options) resolver.Builder {
	options.Tags = append([]string(nil), options.Tags...)
	return &builder{client, options}
}

type builder struct {
	client  *holdfast.Client
	options Options
}

func (*builder) Scheme() string { return "holdfast" }

// Build does not wait for the cluster, so an outage cannot make the creation of a connection fail.
func (b *builder) Build(target resolver.Target, conn resolver.ClientConn,
	_ resolver.BuildOptions) (resolver.Resolver, error) {
	service := textOf(target.Endpoint)
	if service == "" {
		return nil, errors.New("holdfast: the target has no service; use holdfast:///SERVICE, with three slashes")
	}
	ctx, cancel := context.WithCancel(context.Background())
	w := &watcher{b, service, conn, cancel, rand.New(rand.NewSource(time.Now().UnixNano()))}
	go w.run(ctx)
	return w, nil
}

// textOf reads Target.Endpoint, which is a field in old versions of gRPC and a method in current versions.
func textOf[T string | func() string](endpoint T) string {
	if method, ok := any(endpoint).(func() string); ok {
		return method()
	}
	return any(endpoint).(string)
}

// A watcher passes the instances of one service to one gRPC connection.
type watcher struct {
	*builder
	service string
	conn    resolver.ClientConn
	cancel  context.CancelFunc
	random  *rand.Rand // In Go 1.19, the global source has the same seed in every process.
}

// ResolveNow does nothing, because the cluster pushes every change.
func (*watcher) ResolveNow(resolver.ResolveNowOptions) {}

// Close does not wait, because gRPC may hold a lock that an update needs. gRPC ignores late updates.
func (w *watcher) Close() { w.cancel() }

func (w *watcher) run(ctx context.Context) {
	if instances := w.open(ctx); instances != nil {
		defer instances.Close()
		instances.OnChange(w.update)
		<-ctx.Done()
	}
}

// open retries until the first list arrives. It returns nil if ctx ends or a retry cannot succeed.
func (w *watcher) open(ctx context.Context) *holdfast.Resolver {
	options := holdfast.ResolverOptions{Tags: w.options.Tags}
	if w.options.CacheDir != "" {
		options.CacheFile = filepath.Join(w.options.CacheDir, url.QueryEscape(w.service)+".cache")
	}
	for pause := minPause; ; {
		instances, err := w.client.ResolverWith(ctx, w.service, options)
		if err == nil || ctx.Err() != nil {
			return instances
		}
		w.conn.ReportError(err)
		if errors.Is(err, holdfast.ErrClosed) || errors.Is(err, holdfast.ErrInvalidArgument) {
			return nil
		}
		select {
		case <-time.After(pause/2 + time.Duration(w.random.Int63n(int64(pause/2)))):
		case <-ctx.Done():
			return nil
		}
		if pause < maxPause {
			pause *= 2
		}
	}
}

func (w *watcher) update(instances []holdfast.Instance) {
	list := addresses(instances, w.options.PortName)
	// With the default policy, pick_first, all clients would otherwise connect to the same instance.
	w.random.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	// Current versions of gRPC return an error here to request another lookup, which a watch does not need.
	w.conn.UpdateState(resolver.State{Addresses: list})
	if len(instances) == 0 {
		w.conn.ReportError(fmt.Errorf("holdfast: service %q has no instance that can receive traffic", w.service))
	} else if len(list) == 0 {
		w.conn.ReportError(fmt.Errorf("holdfast: no instance of service %q has a port named %q", w.service,
			w.options.PortName))
	}
}

// addresses includes instances with weight 0 only if no other instance is available, as Resolver.Pick does.
func addresses(instances []holdfast.Instance, portName string) []resolver.Address {
	var active, standby []resolver.Address
	for _, instance := range instances {
		if portName != "" {
			if instance.Port = instance.Ports[portName]; instance.Port == 0 {
				continue
			}
		}
		if address := (resolver.Address{Addr: instance.HostPort()}); instance.Weight > 0 {
			active = append(active, address)
		} else {
			standby = append(standby, address)
		}
	}
	if len(active) == 0 {
		return standby
	}
	return active
}
