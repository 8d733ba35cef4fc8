// Runs typical instances with one Go client each. The options and the output are those of
// "holdfast-bench fleet --passive", and the clients read the HOLDFAST_* variables.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"os"
	"sync"
	"time"

	"holdfast"
)

type status struct {
	Ready         int    `json:"ready"`
	Expired       int    `json:"expired"`
	Setting       int64  `json:"setting"`
	Reached       int    `json:"reached"`
	PropagationUs int64  `json:"propagation_us"`
	LastError     string `json:"last_error"`
}

type instance struct {
	registration *holdfast.Registration
	resolvers    [3]*holdfast.Resolver
}

func (i instance) isReady() bool {
	for _, resolver := range i.resolvers {
		if resolver.Stale() {
			return false
		}
	}
	return i.registration.Err() == nil
}

type fleet struct {
	services int
	ttl      time.Duration

	mu        sync.Mutex
	instances []instance
	status    status
}

// Write receives the log of all clients, which is where the SDK reports an expired lease.
func (f *fleet) Write(line []byte) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.status.LastError = string(line); bytes.Contains(line, []byte("lost the registration")) {
		f.status.Expired++
	}
	return len(line), nil
}

func retry[T any](step func() (T, error)) T {
	for ; ; time.Sleep(500 * time.Millisecond) {
		result, err := step()
		if err == nil {
			return result
		}
		log.Print(err)
	}
}

func (f *fleet) start(number int) {
	ctx := context.Background()
	service := func(distance int) string { return fmt.Sprint("fleet-", (number+distance)%f.services) }
	client := retry(func() (*holdfast.Client, error) { return holdfast.New(holdfast.Options{}) })
	self := holdfast.Instance{ID: fmt.Sprint("instance-", number), Address: "127.0.0.1", Port: 8080}
	started := instance{registration: retry(func() (*holdfast.Registration, error) {
		return client.Register(ctx, service(0), self, holdfast.RegisterOptions{TTL: f.ttl})
	})}
	settings := retry(func() (*holdfast.Settings, error) { return client.Follow(ctx, "/bench/fleet/") })
	settings.OnChange(f.onChange)
	for i := range started.resolvers {
		name := service(i + 1)
		started.resolvers[i] = retry(func() (*holdfast.Resolver, error) { return client.Resolver(ctx, name) })
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.instances = append(f.instances, started)
}

func (f *fleet) onChange(snapshot *holdfast.Snapshot) {
	writtenAt := int64(snapshot.Int("/bench/fleet/setting", 0))
	f.mu.Lock()
	defer f.mu.Unlock()
	if writtenAt > f.status.Setting {
		f.status.Setting, f.status.Reached = writtenAt, 0
	}
	if writtenAt == f.status.Setting {
		f.status.Reached++
		f.status.PropagationUs = time.Now().UnixMicro() - writtenAt
	}
}

func (f *fleet) currentStatus() status {
	f.mu.Lock()
	current, instances := f.status, f.instances
	f.mu.Unlock()
	for _, i := range instances {
		if i.isReady() {
			current.Ready++
		}
	}
	return current
}

func main() {
	instances := flag.Int("instances", 500, "number of instances, across all shards")
	serviceSize := flag.Int("service-size", 20, "number of instances per service")
	ramp := flag.Int("ramp", 250, "number of instances to start per second, across all shards")
	ttlMs := flag.Int("ttl", 10000, "TTL of the leases in milliseconds")
	shards := flag.Int("shards", 1, "number of processes that share the instances")
	shard := flag.Int("shard", 0, "index of this process")
	flag.Parse()

	f := &fleet{services: (*instances-1) / *serviceSize + 1, ttl: time.Duration(*ttlMs) * time.Millisecond}
	log.SetOutput(f)
	for number := *shard; number < *instances; number += *shards {
		number := number
		time.AfterFunc(time.Duration(number)*time.Second/time.Duration(*ramp), func() { f.start(number) })
	}
	for output := json.NewEncoder(os.Stdout); output.Encode(f.currentStatus()) == nil; {
		time.Sleep(100 * time.Millisecond)
	}
}
