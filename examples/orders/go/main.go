// Orders serves requests, follows its settings, and ships orders while elected.
package main

import (
	"context"
	"fmt"
	"log"
	"net"
	"os"
	"os/signal"
	"syscall"
	"time"

	"holdfast"
)

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: orders ID PORT")
	}
	ctx, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	id, client, listener := os.Args[1], must(holdfast.New(holdfast.Options{})), must(net.Listen("tcp", "127.0.0.1:"+os.Args[2]))
	go func() {
		for connection, err := listener.Accept(); err == nil; connection, err = listener.Accept() {
			fmt.Fprintln(connection, id)
			connection.Close()
		}
	}()
	pause := must(holdfast.FollowAs(ctx, client, "orders/", func(s *holdfast.Snapshot) (time.Duration, error) {
		if pause := s.Duration("orders/pause", 100*time.Millisecond); pause > 0 {
			return pause, nil
		}
		return 0, fmt.Errorf("orders/pause must be positive")
	}, holdfast.FollowOptions{}))
	instance := holdfast.Instance{ID: id, Address: "127.0.0.1", Port: listener.Addr().(*net.TCPAddr).Port}
	defer must(client.Register(ctx, "orders", instance, holdfast.RegisterOptions{})).Drain(context.Background(), 3*time.Second)
	fmt.Println(id, "is ready")
	log.Print(client.Lead(ctx, "shipping", id, func(ctx context.Context, leader *holdfast.Leadership) error {
		for record := holdfast.PutStep("shipped", fmt.Sprint(leader.Token())); ; time.Sleep(pause.Value()) {
			if _, err := leader.Transact(ctx, holdfast.Txn{Then: []holdfast.Step{record}}); err != nil {
				return err // also once ctx is cancelled
			}
			fmt.Println(id, "ships an order with token", leader.Token())
		}
	}, holdfast.WithTTL(2*time.Second)))
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
