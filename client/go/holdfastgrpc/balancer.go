package holdfastgrpc

import (
	"errors"
	"sync"
	"time"

	"google.golang.org/grpc/balancer"
	"google.golang.org/grpc/balancer/base"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/status"

	"holdfast"
)

// BalancerName is the load balancing policy that follows weights and zones, and avoids hung and failing
// instances. Select it in the service config of a holdfast:/// target.
const BalancerName = "holdfast"

// gRPC does not report the start of a response to a balancer, so a long-lived stream looks like a hung call.
// After this time, a call no longer makes its instance busy.
const maxOpenTime = 30 * time.Second

func init() { balancer.Register(balancerBuilder{}) }

// An instanceList is the attribute in which the resolver passes the instances of all zones to the balancer.
type instanceList struct{ backends []holdfast.Backend }

type instanceListKey struct{}

type balancerBuilder struct{}

func (balancerBuilder) Name() string { return BalancerName }

func (balancerBuilder) Build(conn balancer.ClientConn, options balancer.BuildOptions) balancer.Balancer {
	p := &picker{maxOpenTime: maxOpenTime}
	connections := base.NewBalancerBuilder(BalancerName, p, base.Config{HealthCheck: true})
	return &serviceBalancer{Balancer: connections.Build(conn, options), picker: p}
}

// A serviceBalancer leaves the connections to gRPC's base balancer.
type serviceBalancer struct {
	balancer.Balancer
	picker *picker
}

// UpdateClientConnState connects to all zones, so that calls can leave a zone whose instances fail.
func (b *serviceBalancer) UpdateClientConnState(state balancer.ClientConnState) error {
	list, isForeign := &instanceList{}, len(state.ResolverState.Addresses) > 0
	if attributes := state.ResolverState.Attributes; attributes != nil {
		if own, ok := attributes.Value(instanceListKey{}).(*instanceList); ok {
			list, isForeign = own, false
		}
	}
	b.picker.setBackends(list.backends)
	state.ResolverState = resolver.State{Addresses: addresses(list.backends)}
	err := b.Balancer.UpdateClientConnState(state)
	if isForeign {
		b.ResolverError(errors.New("holdfast: the load balancing policy needs a target holdfast:///SERVICE"))
	}
	return err
}

// A picker balances the calls among the instances that have a ready connection. A connection attempt that hangs
// therefore delays no call.
type picker struct {
	maxOpenTime time.Duration

	mu       sync.Mutex
	backends []holdfast.Backend
	ready    map[string]balancer.SubConn // by address
	policy   holdfast.Balancer
}

func (p *picker) setBackends(backends []holdfast.Backend) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.backends = backends
	p.updatePolicy()
}

// Build implements base.PickerBuilder. It returns the same picker, which must remember the open calls.
func (p *picker) Build(info base.PickerBuildInfo) balancer.Picker {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ready = make(map[string]balancer.SubConn, len(info.ReadySCs))
	for conn, details := range info.ReadySCs {
		p.ready[details.Address.Addr] = conn
	}
	p.updatePolicy()
	return p
}

// updatePolicy requires p.mu.
func (p *picker) updatePolicy() {
	var ready []holdfast.Backend
	for _, b := range p.backends {
		if p.ready[b.HostPort()] != nil {
			ready = append(ready, b)
		}
	}
	p.policy.Update(ready)
}

func (p *picker) Pick(balancer.PickInfo) (balancer.PickResult, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	call := p.policy.Open()
	if call == nil {
		return balancer.PickResult{}, balancer.ErrNoSubConnAvailable
	}
	limit := time.AfterFunc(p.maxOpenTime, call.Close)
	return balancer.PickResult{SubConn: p.ready[call.Instance.HostPort()], Done: func(info balancer.DoneInfo) {
		limit.Stop()
		record(call, info)
		call.Close()
	}}, nil
}

// record counts the codes that correspond to an HTTP status of 500 or above as failures.
func record(call *holdfast.BalancedCall, info balancer.DoneInfo) {
	switch code := status.Code(info.Err); {
	case code == codes.DeadlineExceeded:
		call.Failed()
	case !info.BytesSent: // The error is local, or gRPC picks again because the connection has closed.
	case code == codes.Canceled && !info.BytesReceived, code == codes.Unavailable, code == codes.Internal,
		code == codes.Unknown, code == codes.DataLoss, code == codes.Unimplemented:
		call.Failed()
	default:
		call.Succeeded()
	}
}
