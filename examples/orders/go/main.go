// Orders registers itself, follows its settings, and takes turns with its copies at shipping orders.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"time"

	"holdfast"
)

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: orders ID PORT")
	}
	ctx, id, port := context.Background(), os.Args[1], must(strconv.Atoi(os.Args[2]))
	client := must(holdfast.New(holdfast.Options{}))
	instance := holdfast.Instance{ID: id, Address: "127.0.0.1", Port: port}
	must(client.Register(ctx, "orders", instance, holdfast.RegisterOptions{}))
	settings := must(client.Follow(ctx, "orders/"))
	fmt.Println(id, "is ready")
	for {
		if lock, err := client.Lock(ctx, "shipping", holdfast.WithTTL(2*time.Second)); err != nil {
			log.Print(err)
			time.Sleep(time.Second)
		} else if err := ship(ctx, id, lock, settings.Snapshot()); err != nil {
			log.Print(err)
		}
	}
}

func ship(ctx context.Context, id string, lock *holdfast.Lock, settings *holdfast.Snapshot) error {
	defer lock.Release(ctx)
	batch, pause := settings.Int("orders/batch", 3), settings.Duration("orders/pause", 100*time.Millisecond)
	for n := 1; n <= batch && lock.IsSafe(); n++ {
		fmt.Printf("%s ships order %d of %d with token %d\n", id, n, batch, lock.Token())
		time.Sleep(pause)
	}
	record := holdfast.PutStep("shipped", fmt.Sprint(lock.Token()))
	if _, err := lock.Transact(ctx, holdfast.Txn{Then: []holdfast.Step{record}}); err != nil {
		return err
	}
	return lock.Release(ctx)
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
