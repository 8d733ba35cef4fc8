package main

import (
	"log"
	"net/http"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/hashicorp/consul/api/v2"
	"github.com/hashicorp/consul/api/v2/watch"
	"github.com/hashicorp/go-hclog"
)

// countingTransport reports the number of requests.
type countingTransport struct{ requests atomic.Int64 }

func (t *countingTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	report("agent_service_requests", strconv.FormatInt(t.requests.Add(1), 10))
	return http.DefaultTransport.RoundTrip(request)
}

func runPlan[T any](client *api.Client, parameters map[string]any, values func(T) []string) {
	name := parameters["type"].(string)
	plan := must(watch.Parse(parameters))
	plan.HybridHandler = func(_ watch.BlockingParamVal, result any) { report(name, values(result.(T))...) }
	go func() { check(plan.RunWithClientAndHclog(client, hclog.Default())) }()
}

// runConsul registers an instance with a TTL check, and runs three watch plans.
func runConsul(members []string) {
	connect := func(transport http.RoundTripper) *api.Client {
		config := api.Config{Address: members[0], Token: os.Getenv("CLIENT_TOKEN"), HttpClient: &http.Client{Transport: transport}}
		return must(api.NewClient(&config))
	}
	client := connect(http.DefaultTransport)

	heartbeat := &api.AgentServiceCheck{CheckID: "heartbeat", TTL: "3s"}
	check(client.Agent().ServiceRegister(&api.AgentServiceRegistration{Name: "shop", Check: heartbeat}))
	go func() {
		for range time.Tick(500 * time.Millisecond) {
			if err := client.Agent().UpdateTTL("heartbeat", "", api.HealthPassing); err != nil {
				log.Print(err)
			}
		}
	}()

	runPlan(client, map[string]any{"type": "keyprefix", "prefix": "config/shop/"}, func(pairs api.KVPairs) (values []string) {
		for _, pair := range pairs {
			values = append(values, string(pair.Value))
		}
		return values
	})
	runPlan(client, map[string]any{"type": "service", "service": "billing"}, func(entries []*api.ServiceEntry) (tags []string) {
		for _, entry := range entries {
			tags = append(tags, entry.Service.Tags...)
		}
		return tags
	})
	runPlan(connect(&countingTransport{}), map[string]any{"type": "agent_service", "service_id": "billing"},
		func(service *api.AgentService) []string { return service.Tags })
}
