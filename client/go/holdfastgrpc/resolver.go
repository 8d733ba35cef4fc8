// Package holdfastgrpc resolves gRPC targets of the form holdfast:///SERVICE to the instances of a service,
// and balances the calls among these instances.
package holdfastgrpc

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/url"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/attributes"
	"google.golang.org/grpc/grpclog"
	"google.golang.org/grpc/resolver"

	"holdfast"
)

const (
	minPause = 250 * time.Millisecond
	maxPause = 4 * time.Second

	maxLastLists = 256
	// A connection waits this long for a current list before it uses the last list, which may be old.
	currentListWait = 500 * time.Millisecond
)

// Options configures all targets of a builder.
type Options struct {
	// Tags selects the instances that have all these tags.
	Tags []string
	// Near is the caller's zone, for targets without the parameter near. The nearest instances are preferred.
	Near string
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
	options.Tags = slices.Clone(options.Tags)
	return &builder{client: client, options: options}
}

type builder struct {
	client  *holdfast.Client
	options Options

	// gRPC closes the resolver of an idle connection, and builds another resolver for the next call. The builder
	// keeps the last lists for that call, but no watches, because a closed connection looks like an idle one.
	mu        sync.Mutex
	lastLists []lastList // the newest comes last
}

type lastList struct {
	query     query
	instances []holdfast.Backend
}

// remember forgets the query if the list is empty.
func (b *builder) remember(q query, instances []holdfast.Backend) {
	b.mu.Lock()
	defer b.mu.Unlock()
	kept := slices.DeleteFunc(b.lastLists, func(list lastList) bool { return list.query == q })
	if len(instances) > 0 {
		kept = append(kept, lastList{q, instances})
	}
	if b.lastLists = kept; len(kept) > maxLastLists {
		b.lastLists = slices.Delete(kept, 0, 1)
	}
}

func (b *builder) recall(q query) []holdfast.Backend {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, list := range b.lastLists {
		if list.query == q {
			return list.instances
		}
	}
	return nil
}

func (*builder) Scheme() string { return "holdfast" }

// Build does not wait for the cluster, so an outage cannot make the creation of a connection fail.
func (b *builder) Build(target resolver.Target, conn resolver.ClientConn,
	_ resolver.BuildOptions) (resolver.Resolver, error) {
	q, err := parseTarget(target, b.options.Near)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	w := &watcher{builder: b, query: q, conn: conn, cancel: cancel}
	go w.run(ctx)
	return w, nil
}

// A watcher passes the instances of one service to one gRPC connection.
type watcher struct {
	*builder
	query
	conn   resolver.ClientConn
	cancel context.CancelFunc

	updating sync.Mutex // guards hasList, and orders the updates of conn
	hasList  bool
}

// ResolveNow does nothing, because the cluster pushes every change.
func (*watcher) ResolveNow(resolver.ResolveNowOptions) {}

// Close does not wait, because gRPC may hold a lock that an update needs. gRPC ignores late updates.
func (w *watcher) Close() { w.cancel() }

func (w *watcher) run(ctx context.Context) {
	fallback := time.AfterFunc(currentListWait, func() { w.useLastList() })
	instances := w.open(ctx)
	if fallback.Stop(); instances == nil {
		return
	}
	defer instances.Close()
	instances.OnBackends(func(list []holdfast.Backend) {
		w.updating.Lock()
		defer w.updating.Unlock()
		w.remember(w.query, list)
		w.update(list)
	})
	<-ctx.Done()
}

// useLastList reports whether the connection has a list.
func (w *watcher) useLastList() bool {
	w.updating.Lock()
	defer w.updating.Unlock()
	if last := w.recall(w.query); !w.hasList && last != nil {
		grpclog.Warningf("holdfast: the cluster has not responded; using the last list of service %q", w.service)
		w.update(last)
	}
	return w.hasList
}

// open retries until the first list arrives. It returns nil if ctx ends or a retry cannot succeed.
func (w *watcher) open(ctx context.Context) *holdfast.Resolver {
	options := holdfast.ResolverOptions{Tags: w.options.Tags, Near: w.near}
	if w.options.CacheDir != "" {
		options.CacheFile = filepath.Join(w.options.CacheDir, url.QueryEscape(w.service)+".cache")
	}
	for pause := minPause; ; {
		instances, err := w.client.ResolverWith(ctx, w.service, options)
		if err == nil || ctx.Err() != nil {
			return instances
		}
		if !errors.Is(err, holdfast.ErrUnavailable) {
			w.discardLastList()
		}
		if !w.useLastList() {
			w.conn.ReportError(err)
		}
		if errors.Is(err, holdfast.ErrClosed) || errors.Is(err, holdfast.ErrInvalidArgument) {
			return nil
		}
		select {
		case <-time.After(pause/2 + rand.N(pause/2)):
		case <-ctx.Done():
			return nil
		}
		pause = min(2*pause, maxPause)
	}
}

// discardLastList is called after a rejection, so that the last list cannot replace a revoked permission.
func (w *watcher) discardLastList() {
	w.updating.Lock()
	defer w.updating.Unlock()
	if w.remember(w.query, nil); w.hasList {
		w.hasList = false
		w.conn.UpdateState(resolver.State{})
	}
}

// update requires w.updating.
func (w *watcher) update(instances []holdfast.Backend) {
	w.hasList = true
	backends := candidates(instances, w.options.PortName)
	list := addresses(nearest(backends))
	// With the default policy, pick_first, all clients would otherwise connect to the same instance.
	rand.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	// gRPC returns an error here to request another lookup, which a watch does not need.
	w.conn.UpdateState(resolver.State{Addresses: list,
		Attributes: attributes.New(instanceListKey{}, &instanceList{backends})})
	if len(instances) == 0 {
		w.conn.ReportError(fmt.Errorf("holdfast: service %q has no instance that can receive traffic", w.service))
	} else if len(list) == 0 {
		w.conn.ReportError(fmt.Errorf("holdfast: no instance of service %q has a port named %q", w.service,
			w.options.PortName))
	}
}
