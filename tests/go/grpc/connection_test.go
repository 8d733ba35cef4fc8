package grpc_test

import (
	"context"
	"fmt"
	"net"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"

	"holdfast"
	"holdfast/holdfastgrpc"
	"holdfast/holdfasttest"
)

// serve starts a gRPC server, and registers the server with a new lease.
func serve(t *testing.T, client *holdfast.Client, address string) (*grpc.Server, string) {
	listener, server := must(net.Listen("tcp", address)), grpc.NewServer()
	grpc_health_v1.RegisterHealthServer(server, health.NewServer())
	go server.Serve(listener)
	t.Cleanup(server.Stop)
	instance := holdfast.Instance{ID: "a", Address: "127.0.0.1", Port: listener.Addr().(*net.TCPAddr).Port}
	must(client.Register(t.Context(), "orders", instance, holdfast.RegisterOptions{TTL: time.Minute}))
	return server, instance.HostPort()
}

func dial(t *testing.T, client *holdfast.Client, policy string, option grpc.DialOption) *grpc.ClientConn {
	conn := must(grpc.NewClient("holdfast:///orders?near=a", option, grpc.WithNoProxy(),
		grpc.WithResolvers(holdfastgrpc.NewBuilder(client, holdfastgrpc.Options{})),
		grpc.WithDefaultServiceConfig(fmt.Sprintf(`{"loadBalancingPolicy": %q}`, policy)),
		grpc.WithTransportCredentials(insecure.NewCredentials())))
	t.Cleanup(func() { conn.Close() })
	return conn
}

func call(t *testing.T, conn *grpc.ClientConn, options ...grpc.CallOption) error {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	_, err := grpc_health_v1.NewHealthClient(conn).Check(ctx, &grpc_health_v1.HealthCheckRequest{}, options...)
	return err
}

func awaitState(t *testing.T, conn *grpc.ClientConn, want connectivity.State) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for state := conn.GetState(); state != want; state = conn.GetState() {
		if !conn.WaitForStateChange(ctx, state) {
			t.Fatalf("the connection stays in the state %v, want %v", state, want)
		}
	}
}

func TestAnIdleConnectionResumesDuringAnOutage(t *testing.T) {
	member := holdfasttest.Start(t)
	client := must(holdfast.New(holdfast.Options{Endpoints: []string{member.Endpoint}, Timeout: 5 * time.Second,
		IgnoreEnvironment: true}))
	defer client.Close()
	serve(t, client, "127.0.0.1:0")
	conn := dial(t, client, holdfastgrpc.BalancerName, grpc.WithIdleTimeout(100*time.Millisecond))
	must(0, call(t, conn))
	member.Stop()
	awaitState(t, conn, connectivity.Idle)
	must(0, call(t, conn))
}

// The backoff outlasts the test, so only the resolver can cause another connection attempt.
func TestPickFirstReconnectsToARestartedInstance(t *testing.T) {
	client := holdfasttest.Start(t).Client(t)
	server, address := serve(t, client, "127.0.0.1:0")
	conn := dial(t, client, "pick_first",
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: backoff.Config{BaseDelay: time.Hour, MaxDelay: time.Hour}}))
	must(0, call(t, conn))
	server.Stop()
	awaitState(t, conn, connectivity.Idle)
	conn.Connect()
	awaitState(t, conn, connectivity.TransientFailure)
	serve(t, client, address)
	must(0, call(t, conn, grpc.WaitForReady(true)))
}
