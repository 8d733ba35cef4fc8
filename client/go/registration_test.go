package holdfast_test

import (
	"io"
	"log"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"holdfast"
	"holdfast/holdfasttest"
)

func (m *fakeMember) register() *holdfast.Registration {
	instance := holdfast.Instance{ID: "web-1", Address: "127.0.0.1", Port: 8081}
	r := must(m.client.Register(background, "web", instance, holdfast.RegisterOptions{TTL: 10 * time.Minute}))
	wantEqual(m.t, m.next("registry/register").Sequence, 1)
	return r
}

func TestOnlyARenewalAfterTheLastReportRevealsARestore(t *testing.T) {
	const afterRegistration = `, "instances": [1], "sequences": [1]`
	m := startFakeMember(t, keepAlive)
	registration := m.register()
	crossing := m.renewalAfter(untilRenewal)
	wantError(t, registration.SetHealth(background, holdfast.Warning, ""), nil)
	crossing.extend(afterRegistration)
	m.awaitResponses(0)
	wantError(t, registration.SetHealth(background, holdfast.Critical, ""), nil)
	m.renewalAfter(untilRenewal).extend(afterRegistration)
	again := m.next("registry/register")
	wantEqual(t, []any{again.Sequence, again.Instance.Health}, []any{4, "critical"})
	wantError(t, registration.Close(background), nil)
	wantEqual(t, m.next("registry/deregister").Sequence, 5)
}

func TestChangesDuringAnOutageArriveAfterwardUnlessTheyAreInvalid(t *testing.T) {
	endpoint := holdfasttest.Start(t).Endpoint
	var isDown atomic.Bool
	member := forwardTo(endpoint)
	options := at(serve(t, func(w http.ResponseWriter, r *http.Request) {
		if isDown.Load() {
			rejectWith(w, holdfast.ErrUnavailable)
		} else {
			member.ServeHTTP(w, r)
		}
	}).URL)
	options.ErrorLog = log.New(io.Discard, "", 0)
	client := connect(t, options)
	isDown.Store(true)
	instance := holdfast.Instance{ID: "a", Address: "127.0.0.1", Port: 1, Tags: []string{"old"}}
	r := must(client.Register(within(t, 100*time.Millisecond), "web", instance,
		holdfast.RegisterOptions{OutlastOutages: true}))
	wantError(t, r.Err(), holdfast.ErrUnavailable)
	changeDuringOutage := func(health holdfast.Health, changes ...holdfast.InstanceChange) holdfast.Instance {
		isDown.Store(true)
		for _, change := range changes {
			wantEqual(t, r.Update(within(t, 100*time.Millisecond), change) != nil, true)
		}
		wantEqual(t, r.SetHealth(within(t, 100*time.Millisecond), health, "") != nil, true)
		isDown.Store(false)
		eventually(t, "the health arrives", func() bool {
			return strings.Contains(post(endpoint, "registry/resolve", `{"service": "web"}`), `"`+string(health)+`"`)
		})
		return must(client.Resolver(background, "web")).Instances()[0]
	}
	changed := changeDuringOutage(holdfast.Warning, holdfast.SetVersion("2"), holdfast.SetZone("z"), holdfast.SetTags())
	wantEqual(t, []any{changed.Version, changed.Zone, len(changed.Tags)}, []any{"2", "z", 0})
	changed = changeDuringOutage(holdfast.Passing, holdfast.SetMetadata(map[string]string{"": "no key"}))
	wantEqual(t, []any{changed.Version, len(changed.Metadata)}, []any{"2", 0})
}
