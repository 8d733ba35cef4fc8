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

// serve starts and registers a gRPC server.
func serve(t *testing.T, client *holdfast.Client, id, tag string) (address string, _ *holdfast.Registration) {
	listener, server := must(net.Listen("tcp", "127.0.0.1:0")), grpc.NewServer()
	grpc_health_v1.RegisterHealthServer(server, health.NewServer())
	go server.Serve(listener)
	t.Cleanup(server.Stop)
	instance := holdfast.Instance{ID: id, Address: "127.0.0.1", Port: listener.Addr().(*net.TCPAddr).Port,
		Tags: []string{tag}}
	options := holdfast.RegisterOptions{TTL: timeout}
	return instance.HostPort(), must(client.Register(context.Background(), "orders", instance, options))
}

func dial(t *testing.T, client *holdfast.Client, options Options) *grpc.ClientConn {
	conn := must(grpc.Dial("holdfast:///orders", grpc.WithResolvers(NewBuilder(client, options)),
		grpc.WithDefaultServiceConfig(`{"loadBalancingPolicy": "round_robin"}`),
		grpc.WithInsecure(), grpc.WithNoProxy()))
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

func TestAddressesUseTheNamedPortAndPreferWeightedInstances(t *testing.T) {
	instances := []holdfast.Instance{
		{Address: "a", Port: 1, Weight: 1, Ports: map[string]int{"grpc": 2}},
		{Address: "::1", Port: 3, Ports: map[string]int{"grpc": 4, "admin": 5}},
	}
	for portName, want := range map[string]string{"": "a:1", "grpc": "a:2", "admin": "[::1]:5"} {
		if got := addresses(instances, portName); len(got) != 1 || got[0].Addr != want {
			t.Errorf("port %q: got %v, want %s", portName, got, want)
		}
	}
}

func TestATargetNeedsAServiceInAFieldOrAMethod(t *testing.T) {
	if textOf("orders") != "orders" || textOf(func() string { return "orders" }) != "orders" {
		t.Error("the service was not found")
	}
	if _, err := NewBuilder(nil, Options{}).Build(resolver.Target{}, nil, resolver.BuildOptions{}); err == nil {
		t.Error("a target without a service was accepted")
	}
}
