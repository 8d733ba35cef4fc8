package holdfastgrpc

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/resolver"

	"holdfast"
	"holdfast/holdfasttest"
)

const timeout = time.Minute

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func eventually(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(timeout); !condition(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("timed out waiting until %s", what)
		}
	}
}

func connect(t *testing.T, endpoint string, limit time.Duration) *holdfast.Client {
	client := must(holdfast.New(holdfast.Options{Endpoints: []string{endpoint}, Timeout: limit,
		IgnoreEnvironment: true, DisableDiscovery: true}))
	t.Cleanup(func() { client.Close() })
	return client
}

// listen starts a gRPC server.
func listen(t *testing.T, address string, options ...grpc.ServerOption) (holdfast.Instance, *grpc.Server) {
	listener, server := must(net.Listen("tcp", address)), grpc.NewServer(options...)
	grpc_health_v1.RegisterHealthServer(server, health.NewServer())
	go server.Serve(listener)
	t.Cleanup(server.Stop)
	return holdfast.Instance{ID: "a", Address: "127.0.0.1", Port: listener.Addr().(*net.TCPAddr).Port}, server
}

func register(client *holdfast.Client, instance holdfast.Instance) *holdfast.Registration {
	return must(client.Register(context.Background(), "orders", instance, holdfast.RegisterOptions{TTL: timeout}))
}

// serve starts and registers a gRPC server. The label is its tag and its zone.
func serve(t *testing.T, client *holdfast.Client, id, label string) (address string, _ *holdfast.Registration) {
	instance, _ := listen(t, "127.0.0.1:0")
	instance.ID, instance.Tags, instance.Zone = id, []string{label}, label
	return instance.HostPort(), register(client, instance)
}

func dial(t *testing.T, client *holdfast.Client, options Options) *grpc.ClientConn {
	return dialTarget(t, NewBuilder(client, options), "holdfast:///orders")
}

// dialTarget sets a backoff that outlasts the test, so only the resolver can cause another connection attempt.
func dialTarget(t *testing.T, builder resolver.Builder, target string) *grpc.ClientConn {
	return dialWithPolicy(t, builder, target, "round_robin")
}

func dialWithPolicy(t *testing.T, builder resolver.Builder, target, policy string) *grpc.ClientConn {
	conn := must(grpc.NewClient(target, grpc.WithResolvers(builder),
		grpc.WithDefaultServiceConfig(fmt.Sprintf(`{"loadBalancingPolicy": %q}`, policy)),
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: backoff.Config{BaseDelay: time.Hour, MaxDelay: time.Hour}}),
		grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithNoProxy()))
	t.Cleanup(func() { conn.Close() })
	return conn
}

// call returns the address of the server that responded, or the error.
func call(conn *grpc.ClientConn) string {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	var server peer.Peer
	request := &grpc_health_v1.HealthCheckRequest{}
	if _, err := grpc_health_v1.NewHealthClient(conn).Check(ctx, request, grpc.Peer(&server)); err != nil {
		return err.Error()
	}
	return server.Addr.String()
}

func awaitServers(t *testing.T, conn *grpc.ClientConn, addresses ...string) {
	t.Helper()
	eventually(t, fmt.Sprint("the calls reach exactly ", addresses), func() bool {
		got, want := map[string]bool{}, map[string]bool{}
		for i := 0; i < 6; i++ {
			got[call(conn)], want[addresses[i%len(addresses)]] = true, true
		}
		return reflect.DeepEqual(got, want)
	})
}

func awaitError(t *testing.T, conn *grpc.ClientConn, text string) {
	t.Helper()
	eventually(t, "a call fails with "+text, func() bool { return strings.Contains(call(conn), text) })
}

func TestCallsFollowTheInstancesUntilTheConnectionCloses(t *testing.T) {
	client := connect(t, holdfasttest.Start(t).Endpoint, timeout)
	serve(t, client, "old", "v1")
	conn := dial(t, client, Options{Tags: []string{"v2"}})
	a, first := serve(t, client, "a", "v2")
	b, second := serve(t, client, "b", "v2")
	awaitServers(t, conn, a, b)
	must(0, first.Close(context.Background()))
	awaitServers(t, conn, b)
	must(0, second.Close(context.Background()))
	awaitError(t, conn, "Unavailable")
	c, _ := serve(t, client, "c", "v2")
	awaitServers(t, conn, c)

	conn.Close()
	stacks := make([]byte, 1<<20)
	eventually(t, "the watch has stopped", func() bool {
		return !strings.Contains(string(stacks[:runtime.Stack(stacks, true)]), "ResolverWith")
	})
}

func TestAConnectionKeepsTryingAndStartsFromTheCacheDuringAnOutage(t *testing.T) {
	down := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusBadGateway)
	}))
	t.Cleanup(down.Close)
	cutOff, options := connect(t, down.URL, time.Second), Options{CacheDir: t.TempDir()}
	conn := dial(t, cutOff, options)
	awaitError(t, conn, "cannot use the cache file")

	client := connect(t, holdfasttest.Start(t).Endpoint, timeout)
	address, _ := serve(t, client, "a", "v1")
	awaitServers(t, dial(t, client, options), address)
	awaitServers(t, conn, address)
	must(os.Stat(filepath.Join(options.CacheDir, "orders.cache")))
}

func TestCallsRecoverWhenACrashedInstanceReturnsAtItsAddress(t *testing.T) {
	client := connect(t, holdfasttest.Start(t).Endpoint, timeout)
	instance, server := listen(t, "127.0.0.1:0")
	register(client, instance)
	conn := dial(t, client, Options{})
	awaitServers(t, conn, instance.HostPort())
	server.Stop()
	awaitError(t, conn, "connection refused")
	listen(t, instance.HostPort())
	register(client, instance)
	awaitServers(t, conn, instance.HostPort())
}

// A second connection builds a second resolver, as a connection does after it has been idle.
func TestTheListSurvivesAClosedResolverDuringAnOutage(t *testing.T) {
	server := holdfasttest.Start(t)
	address, _ := serve(t, connect(t, server.Endpoint, 5*time.Second), "a", "v1")
	builder := NewBuilder(connect(t, server.Endpoint, time.Second), Options{})
	conn := dialTarget(t, builder, "holdfast:///orders")
	awaitServers(t, conn, address)
	server.Stop()
	conn.Close()
	if got := call(dialTarget(t, builder, "holdfast:///orders")); got != address {
		t.Errorf("the first call returned %q", got)
	}
}

func TestTheBuilderRemembersOnlyTheNewestLists(t *testing.T) {
	var b builder
	for i := 0; i <= maxLastLists; i++ {
		b.remember(query{service: fmt.Sprint(i)}, make([]holdfast.Backend, 1))
	}
	if len(b.lastLists) != maxLastLists || b.recall(query{service: "0"}) != nil || b.recall(query{service: "1"}) == nil {
		t.Errorf("the builder has the wrong %d lists", len(b.lastLists))
	}
}

func TestATargetSelectsTheNearestZone(t *testing.T) {
	client := connect(t, holdfasttest.Start(t).Endpoint, timeout)
	near, registration := serve(t, client, "near", "eu-1a")
	next, _ := serve(t, client, "next", "eu-1b")
	far, _ := serve(t, client, "far", "us-1a")
	builder := NewBuilder(client, Options{Near: "us-1a"})
	awaitServers(t, dialTarget(t, builder, "holdfast:///orders"), far)
	conn := dialTarget(t, builder, "holdfast:///orders?near=eu-1a")
	awaitServers(t, conn, near)
	must(0, registration.Close(context.Background()))
	awaitServers(t, conn, next)
}

func TestABadTargetFailsTheFirstCall(t *testing.T) {
	for path, want := range map[string]string{"": "has no service", "orders?zone=a": `unknown parameter "zone"`,
		"orders?near=a&near=b": "more than one", "orders?near=%zz": "malformed"} {
		if got := call(dialTarget(t, NewBuilder(nil, Options{}), "holdfast:///"+path)); !strings.Contains(got, want) {
			t.Errorf("%q: the call returned %q", path, got)
		}
	}
}

func TestAddressesUseTheNamedPortPreferWeightedInstancesAndStayEqual(t *testing.T) {
	instances := []holdfast.Backend{
		{Instance: holdfast.Instance{Address: "a", Port: 1, Weight: 1, Ports: map[string]int{"grpc": 2}}},
		{Instance: holdfast.Instance{Address: "::1", Port: 3, Ports: map[string]int{"grpc": 4, "admin": 5}}, Proximity: 1},
	}
	for portName, want := range map[string]string{"": "a:1", "grpc": "a:2", "admin": "[::1]:5"} {
		chosen := nearest(candidates(instances, portName))
		got, again := addresses(chosen), addresses(chosen)
		if len(got) != 1 || got[0].Addr != want || !again[0].Equal(got[0]) {
			t.Errorf("port %q: got %v and %v, want %s", portName, got, again, want)
		}
	}
}
