package holdfast_test

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"

	"holdfast"
	"holdfast/holdfasttest"
)

func register(client *holdfast.Client, service, id, address string) *holdfast.Registration {
	port := must(strconv.Atoi(must(url.Parse(address)).Port()))
	instance := holdfast.Instance{ID: id, Address: "127.0.0.1", Port: port}
	return must(client.Register(background, service, instance, holdfast.RegisterOptions{}))
}

func echo(t *testing.T, name string) string {
	return serve(t, func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "%s %s%s %s", name, r.Host, r.URL, must(io.ReadAll(r.Body)))
	}).URL
}

func bodyOf(response *http.Response, err error) string {
	defer must(response, err).Body.Close()
	return string(must(io.ReadAll(response.Body)))
}

func TestTheTransportBalancesRequestsAndFollowsTheRegistry(t *testing.T) {
	client := connect(t, at(holdfasttest.Start(t).Endpoint))
	caller := http.Client{Transport: client.Transport(nil)}
	first := register(client, "web", "a", echo(t, "a"))
	register(client, "web", "b", echo(t, "b"))
	request := must(http.NewRequest(http.MethodGet, "http://web.service.holdfast/x?y", nil))
	wantEqual(t, bodyOf(caller.Do(request)), "a web.service.holdfast/x?y ")
	wantEqual(t, bodyOf(caller.Do(request)), "b web.service.holdfast/x?y ")
	wantEqual(t, request.URL.Host, "web.service.holdfast")

	wantError(t, first.Close(background), nil)
	eventually(t, "only b receives requests", func() bool {
		return bodyOf(caller.Do(request))[:1]+bodyOf(caller.Do(request))[:1] == "bb"
	})
	wantEqual(t, bodyOf(caller.Get(echo(t, "direct")))[:6], "direct")
	_, err := caller.Get("http://missing.service.holdfast/")
	wantError(t, err, holdfast.ErrServiceNotFound)
}

func TestTheTransportRepeatsOnlyRequestsThatAreSafeToRepeat(t *testing.T) {
	client := connect(t, at(holdfasttest.Start(t).Endpoint))
	var received atomic.Int32
	crashing := serve(t, func(http.ResponseWriter, *http.Request) {
		received.Add(1)
		panic(http.ErrAbortHandler)
	})
	register(client, "crashing", "a", crashing.URL)
	register(client, "crashing", "b", echo(t, "b"))
	stopped := serve(t, nil)
	register(client, "refusing", "a", stopped.URL)
	register(client, "refusing", "b", echo(t, "b"))
	stopped.Close()
	// A new transport tries the instance a first.
	newCaller := func() *http.Client { return &http.Client{Transport: client.Transport(nil)} }

	body := bodyOf(newCaller().Post("http://refusing.service.holdfast/", "", strings.NewReader("order")))
	wantEqual(t, body, "b refusing.service.holdfast/ order")
	wantEqual(t, bodyOf(newCaller().Get("http://crashing.service.holdfast/"))[:1], "b")
	_, err := newCaller().Post("http://crashing.service.holdfast/", "", strings.NewReader("order"))
	if err == nil {
		t.Error("a POST that had reached an instance was repeated")
	}
	wantEqual(t, received.Load(), 2)
}

func TestAResolverReturnsAllPropertiesAndFiltersByTag(t *testing.T) {
	client := connect(t, at(holdfasttest.Start(t).Endpoint))
	instance := holdfast.Instance{ID: "a", Address: "::1", Port: 80, Ports: map[string]int{"metrics": 81},
		Tags: []string{"blue"}, Metadata: map[string]string{"k": "v"}, Zone: "z", Version: "1", Weight: 3,
		Health: holdfast.Warning, Note: "slow", StrictHealth: true}
	must(client.Register(background, "web", instance, holdfast.RegisterOptions{}))
	register(client, "web", "untagged", "http://127.0.0.1:1")
	wantEqual(t, must(client.Resolver(background, "web", "blue")).Instances(), []holdfast.Instance{instance})
	wantEqual(t, instance.HostPort(), "[::1]:80")
}
