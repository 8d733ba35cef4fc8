package holdfast_test

import (
	"testing"
	"time"

	"holdfast"
)

func (m *fakeMember) register() *holdfast.Registration {
	instance := holdfast.Instance{ID: "web-1", Address: "127.0.0.1", Port: 8081}
	r := must(m.client.Register(background, "web", instance, holdfast.RegisterOptions{TTL: 10 * time.Minute}))
	wantEqual(m.t, m.next("registry/register").Sequence, 1)
	return r
}

func TestOnlyARenewalAfterTheLastReportRevealsARestore(t *testing.T) {
	const afterRegistration = `, "featureLevel": 12, "instances": [1], "sequences": [1]`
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

func TestOnlyARejectedSequenceStopsTheOrderingOfReports(t *testing.T) {
	m := startFakeMember(t, "registry/mark")
	registration, done := m.register(), make(chan error, 1)
	reportWithoutSequence := func(rejected uint64) *fakeRequest {
		go func() { done <- registration.SetHealth(background, holdfast.Warning, "") }()
		ordered := m.next("registry/mark")
		ordered.reject(holdfast.ErrInvalidArgument)
		plain := m.next("registry/mark")
		wantEqual(t, []uint64{ordered.Sequence, plain.Sequence}, []uint64{rejected, 0})
		return plain
	}
	reportWithoutSequence(2).reject(holdfast.ErrLimitExceeded)
	wantError(t, receive(t, done), holdfast.ErrLimitExceeded)
	m.next("registry/mark").respond(0, 1) // The background task sends the last valid health again.
	reportWithoutSequence(4).respond(0, 2)
	wantError(t, receive(t, done), nil)
	wantError(t, registration.Close(background), nil)
	wantEqual(t, m.next("registry/deregister").Sequence, 0)
}
