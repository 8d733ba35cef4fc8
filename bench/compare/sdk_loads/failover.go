// Holds locks until stdin is closed. Each lock has its own client with default options.
//
//	failover holdfast|etcd ENDPOINTS LOCKS_PER_TTL TTL_SECONDS...
//
// The program prints "ready" when it has acquired all locks, and then "TTL OUTCOME" once for each lock:
//
//	reported   the client reported the loss of the lock, which is printed immediately
//	unnoticed  the client reported no loss, but the cluster has released the lock
//	survived   the client and the cluster agree that the lock is still held
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"holdfast"
)

const (
	etcdRenewalTick = 500 * time.Millisecond // etcd's client looks for due renewals at this interval
	attemptTimeout  = 5 * time.Second
	maxAttempts     = 12
)

type lock struct {
	lost   <-chan struct{}
	isHeld func(context.Context) (bool, error) // queries the cluster
}

type service struct {
	acquire         func(endpoints []string, name string, ttl time.Duration) lock
	renewalInterval func(ttl time.Duration) time.Duration
}

var services = map[string]service{
	"holdfast": {acquireHoldfast, func(ttl time.Duration) time.Duration { return ttl / 3 }},
	"etcd": {acquireEtcd, func(ttl time.Duration) time.Duration {
		return (ttl/3 + etcdRenewalTick - 1).Truncate(etcdRenewalTick)
	}},
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

// retry repeats a request, because an attempt can go to the failed member or outlast a short TTL.
func retry[T any](request func(context.Context) (T, error)) T {
	for attempt := 1; ; attempt++ {
		ctx, cancel := context.WithTimeout(context.Background(), attemptTimeout)
		result, err := request(ctx)
		cancel()
		if err == nil || attempt == maxAttempts {
			return must(result, err)
		}
	}
}

func acquireHoldfast(endpoints []string, name string, ttl time.Duration) lock {
	client := must(holdfast.New(holdfast.Options{Endpoints: endpoints}))
	held := retry(func(ctx context.Context) (*holdfast.Lock, error) {
		return client.Lock(ctx, name, holdfast.WithTTL(ttl))
	})
	return lock{held.Lost(), func(ctx context.Context) (bool, error) {
		_, err := held.Transact(ctx, holdfast.Txn{})
		if errors.Is(err, holdfast.ErrLockLost) {
			return false, nil
		}
		return err == nil, err
	}}
}

func acquireEtcd(endpoints []string, name string, ttl time.Duration) lock {
	client := must(clientv3.New(clientv3.Config{Endpoints: endpoints}))
	return retry(func(ctx context.Context) (lock, error) {
		session, err := concurrency.NewSession(client, concurrency.WithTTL(int(ttl.Seconds())))
		if err != nil {
			return lock{}, err
		}
		mutex := concurrency.NewMutex(session, name)
		if err := mutex.Lock(ctx); err != nil {
			return lock{}, err
		}
		return lock{session.Done(), func(ctx context.Context) (bool, error) {
			response, err := client.Txn(ctx).If(mutex.IsOwner()).Commit()
			return err == nil && response.Succeeded, err
		}}, nil
	})
}

// outcome waits until the lock is lost or the measurement has ended.
func (l lock) outcome(ended <-chan struct{}) string {
	select {
	case <-l.lost:
		return "reported"
	case <-ended:
	}
	if retry(l.isHeld) {
		return "survived"
	}
	return "unnoticed"
}

func main() {
	if len(os.Args) < 5 || services[os.Args[1]].acquire == nil {
		log.Fatal("usage: failover holdfast|etcd ENDPOINTS LOCKS_PER_TTL TTL_SECONDS...")
	}
	system, endpoints, count := services[os.Args[1]], strings.Split(os.Args[2], ","), must(strconv.Atoi(os.Args[3]))

	var acquiring, holding sync.WaitGroup
	ready, ended := make(chan struct{}), make(chan struct{})
	hold := func(seconds string, number int) {
		ttl := must(time.ParseDuration(seconds + "s"))
		// The renewals are spread evenly, so that a fault hits every phase of the interval.
		time.Sleep(system.renewalInterval(ttl) * time.Duration(number) / time.Duration(count))
		held := system.acquire(endpoints, fmt.Sprintf("failover-%s-%d", seconds, number), ttl)
		acquiring.Done()
		<-ready
		fmt.Println(seconds, held.outcome(ended))
	}
	for _, seconds := range os.Args[4:] {
		for number := 0; number < count; number++ {
			acquiring.Add(1)
			holding.Go(func() { hold(seconds, number) })
		}
	}
	acquiring.Wait()
	fmt.Println("ready")
	close(ready)
	must(io.Copy(io.Discard, os.Stdin))
	close(ended)
	holding.Wait()
}
