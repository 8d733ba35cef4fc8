package holdfast_test

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
	"testing"
	"time"

	"holdfast"
	"holdfast/holdfasttest"
)

// resources counts the sockets, and the goroutines of the SDK and of HTTP clients.
func resources() (count int) {
	descriptors, _ := os.ReadDir("/proc/self/fd") // only on Linux
	for _, descriptor := range descriptors {
		target, _ := os.Readlink("/proc/self/fd/" + descriptor.Name())
		if strings.HasPrefix(target, "socket:") {
			count++
		}
	}
	stacks := make([]byte, 4<<20)
	stacks = stacks[:runtime.Stack(stacks, true)]
	return count + bytes.Count(stacks, []byte("created by holdfast.")) +
		bytes.Count(stacks, []byte("created by net/http.(*Transport)"))
}

func TestTheTestServerRejectsWebPages(t *testing.T) {
	url := "http://" + holdfasttest.Start(t).Endpoint + "/v3/kv/put"
	request := must(http.NewRequest(http.MethodPost, url, strings.NewReader(`{"key": "YQ=="}`)))
	request.Header.Set("Origin", "https://elsewhere.example")
	request.Close = true
	response := must(http.DefaultClient.Do(request))
	defer response.Body.Close()
	if response.StatusCode != http.StatusForbidden {
		t.Fatalf("a write from another origin returned %s", response.Status)
	}
}

func TestCloseReleasesEveryGoroutineAndDescriptor(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // A finalizer would close a leaked socket.
	server := holdfasttest.Start(t)
	web := serve(t, func(http.ResponseWriter, *http.Request) {})
	before := resources()
	client := must(holdfast.New(holdfast.Options{Endpoints: []string{server.Endpoint}, Timeout: patience,
		OnAvailability: func(bool) {}}))
	must(client.Put(background, "k", "v"))
	watch := must(client.Watch(background, holdfast.Key("k"), 0))
	must(client.Put(background, "k", "unread"))
	must(client.Follow(background, "")).OnChange(func(*holdfast.Snapshot) {})
	must(holdfast.FollowAs(background, client, "", func(*holdfast.Snapshot) (any, error) { return nil, nil },
		holdfast.FollowOptions{CacheFile: t.TempDir() + "/settings"})).Value()
	must(client.Resolver(background, "web")).OnChange(func([]holdfast.Instance) {})
	must(client.Observe(background, "e"))
	register(client, "web", "web-1", web.URL)
	must((&http.Client{Transport: client.Transport(nil)}).Get("http://web.service.holdfast/")).Body.Close()
	leadership := must(client.Campaign(background, "e", "v", longTTL))
	waiter := make(chan error)
	go func() {
		_, err := client.Campaign(background, "e", "w")
		waiter <- err
	}()
	eventually(t, "the candidate waits", func() bool {
		return strings.Contains(post(server.Endpoint, "locks/show", "{}"), "position")
	})
	wantEqual(t, resources() > before, true)

	client.Close()
	wantError(t, <-waiter, holdfast.ErrClosed)
	_, err := watch.Next(background)
	wantError(t, err, holdfast.ErrClosed)
	_, err = client.Get(background, "k")
	wantError(t, err, holdfast.ErrClosed)
	wantEqual(t, leadership.Context().Err(), context.Canceled)
	wantEqual(t, leaseCount(server.Endpoint), 1)
	wantError(t, leadership.Release(leadership.Context()), nil)
	wantEqual(t, leaseCount(server.Endpoint), 0)
	eventually(t, "all resources are released", func() bool { return resources() <= before })
}

func TestCloseGivesUpOnAHungCluster(t *testing.T) {
	t.Parallel()
	member, hang := forwardTo(holdfasttest.Start(t).Endpoint), make(chan struct{})
	front := serve(t, func(w http.ResponseWriter, r *http.Request) {
		select {
		case <-hang:
			io.Copy(io.Discard, r.Body)
			<-r.Context().Done()
		default:
			member.ServeHTTP(w, r)
		}
	})
	client := connect(t, holdfast.Options{Endpoints: []string{front.URL}, Timeout: time.Second})
	eventually(t, "a write succeeds", func() bool {
		_, err := client.Put(background, "k", "v")
		return err == nil
	})
	close(hang)
	start := time.Now()
	client.Close()
	if elapsed := time.Since(start); elapsed > 20*time.Second { // The session's TTL is 30 s.
		t.Errorf("Close took %v", elapsed)
	}
}

func TestCloseRacesWithEveryOperation(t *testing.T) {
	server := holdfasttest.Start(t)
	for round := 0; round < 20; round++ {
		client := connect(t, at(server.Endpoint))
		instance := holdfast.Instance{ID: "a", Address: "127.0.0.1", Port: 1}
		operations := []func() error{
			func() error { _, err := client.Put(background, "k", "v"); return err },
			func() error { _, err := client.Follow(background, "k"); return err },
			func() error { _, err := client.Resolver(background, "s"); return err },
			func() error {
				registration, err := client.Register(background, "s", instance, holdfast.RegisterOptions{})
				if err != nil {
					return err
				}
				return registration.SetHealth(background, holdfast.Warning, "")
			},
			func() error {
				lock, err := client.Lock(background, "a", longTTL)
				if err != nil {
					return err
				}
				return lock.Release(background)
			},
		}
		var workers sync.WaitGroup
		for _, operation := range operations {
			workers.Go(func() {
				for i := 0; i < 5 && operation() == nil; i++ {
				}
			})
		}
		time.Sleep(time.Duration(round) * time.Millisecond)
		client.Close()
		workers.Wait()
		wantEqual(t, leaseCount(server.Endpoint), 0)
	}
}

func TestACallbackCanCloseItsClient(t *testing.T) {
	server := holdfasttest.Start(t)
	client, closed := connect(t, at(server.Endpoint)), make(chan struct{})
	must(client.Follow(background, "")).OnChange(func(*holdfast.Snapshot) {
		client.Close()
		close(closed)
	})
	must(connect(t, at(server.Endpoint)).Put(background, "k", "v"))
	await(t, "Close returns", closed)
}

func TestMoreWritesThanTheSessionWindow(t *testing.T) {
	client := connect(t, at(holdfasttest.Start(t).Endpoint))
	var workers sync.WaitGroup
	for i := 0; i < 55; i++ {
		workers.Go(func() {
			for n := 0; n < 20; n++ {
				must(client.Put(background, "k", "v"))
			}
		})
	}
	workers.Wait()
	wantEqual(t, must(client.Get(background, "k")).Version, 1100)
}

func TestAWatchLosesNothingWhenNextIsInterrupted(t *testing.T) {
	client := connect(t, at(holdfasttest.Start(t).Endpoint))
	first := must(client.Put(background, "other", "v"))
	watch := must(client.Watch(background, holdfast.Key("k"), first+2))
	ctx, cancel := context.WithTimeout(background, time.Millisecond)
	defer cancel()
	_, err := watch.Next(ctx)
	wantError(t, err, holdfast.ErrWaitTimedOut, context.DeadlineExceeded)
	must(client.Put(background, "k", "before the start"))
	second := must(client.Put(background, "k", "v"))
	wantError(t, client.CompareAndDelete(background, "k", first), holdfast.ErrRevisionMismatch)
	wantError(t, client.CompareAndDelete(background, "k", second), nil)
	wantEqual(t, must(watch.Next(background)).Number, second)
	wantEqual(t, must(watch.Next(background)).Changes[0].Deleted, true)
}
