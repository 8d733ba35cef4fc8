package holdfast_test

import (
	"context"
	"fmt"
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

func connectQuietly(t *testing.T, endpoint string) *holdfast.Client {
	return connect(t, holdfast.Options{Endpoints: []string{endpoint}, ErrorLog: log.New(io.Discard, "", 0)})
}

func TestLeadRepeatsTemporaryErrorsAndReleasesAfterAPanic(t *testing.T) {
	client, terms := connectQuietly(t, holdfasttest.Start(t).Endpoint), 0
	defer func() {
		wantEqual(t, recover(), "term 2")
		wantEqual(t, must(client.Leader(background, "e")), holdfast.Leader{})
	}()
	client.Lead(background, "e", "v", func(context.Context, *holdfast.Leadership) error {
		if terms++; terms == 1 {
			return fmt.Errorf("saving: %w", holdfast.ErrUnknown)
		}
		panic(fmt.Sprint("term ", terms))
	}, longTTL)
}

func TestLeadCampaignsAgainWhenItsWorkLosesAnotherLock(t *testing.T) {
	server := holdfasttest.Start(t)
	client, terms := connectQuietly(t, server.Endpoint), 0
	wantError(t, client.Lead(background, "e", "v", func(ctx context.Context, _ *holdfast.Leadership) error {
		other := must(client.Lock(ctx, "other", longTTL))
		if terms++; terms == 1 {
			server.LoseLock(t, "other")
		}
		return other.Release(ctx)
	}, longTTL), nil)
	wantEqual(t, terms, 2)
}

func TestTheWorkOfLeadCanCloseTheClient(t *testing.T) {
	server := holdfasttest.Start(t)
	client := connect(t, at(server.Endpoint))
	work := func(ctx context.Context, _ *holdfast.Leadership) error {
		client.Close()
		await(t, "the work is signalled", ctx.Done())
		return nil
	}
	wantError(t, client.Lead(background, "e", "v", work, holdfast.WithWait(0)), holdfast.ErrInvalidArgument)
	wantError(t, client.Lead(background, "e", "v", work, longTTL), holdfast.ErrClosed)
	wantEqual(t, leaseCount(server.Endpoint), 0)
}

func TestAPutReplacesItsExpiredLeaseButNotTheSession(t *testing.T) {
	server := holdfasttest.Start(t)
	member := forwardTo(server.Endpoint)
	var grants atomic.Int64
	front := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "leases/grant") && grants.Add(1) == 1 {
			io.WriteString(w, `{"lease": 123456789}`)
		} else {
			member.ServeHTTP(w, r)
		}
	})
	must(connect(t, at(front.URL)).PutWithTTL(background, "k", "v", time.Hour))
	wantEqual(t, leaseCount(server.Endpoint), 2)
}

func TestAValidationFunctionCanBlockAndPanic(t *testing.T) {
	client := connectQuietly(t, holdfasttest.Start(t).Endpoint)
	blocked, resume := make(chan struct{}), make(chan struct{})
	share := must(holdfast.FollowAs(background, client, "", func(s *holdfast.Snapshot) (int, error) {
		if s.Int("n", 1) == 2 {
			close(blocked)
			<-resume
		}
		return 100 / s.Int("n", 1), nil
	}, holdfast.FollowOptions{}))
	plain := must(client.Follow(background, ""))
	must(client.Put(background, "n", "2"))
	await(t, "the function blocks", blocked)
	must(client.Put(background, "n", "0"))
	eventually(t, "another watch advances", func() bool { return plain.Int("n", 1) == 0 })
	wantEqual(t, share.Value(), 100)
	close(resume)
	eventually(t, "the panic is a rejection", func() bool { return share.Rejection() != nil })
	wantEqual(t, []any{share.Value(), share.Int("n", 1), share.Stale()}, []any{50, 2, true})
}

func TestAListenerCanPanicAndCloseTheClient(t *testing.T) {
	client, closed := connectQuietly(t, holdfasttest.Start(t).Endpoint), make(chan struct{})
	must(client.Resolver(background, "web")).OnChange(func(instances []holdfast.Instance) {
		if len(instances) == 0 {
			register(client, "web", "web-1", "http://127.0.0.1:8081")
			panic("no instances")
		}
		client.Close()
		close(closed)
	})
	await(t, "the listener has closed the client", closed)
}

func TestACancelledDrainStillDeregisters(t *testing.T) {
	endpoint := holdfasttest.Start(t).Endpoint
	client := connect(t, at(endpoint+", http://"+endpoint))
	instance := holdfast.Instance{ID: "web-1", Address: "127.0.0.1", Port: 8081}
	registration := must(client.Register(background, "web", instance, holdfast.RegisterOptions{}))
	wantError(t, registration.Drain(background, 5), holdfast.ErrInvalidArgument)
	wantError(t, registration.Drain(within(t, 0), time.Hour), context.DeadlineExceeded)
	wantEqual(t, len(must(client.Resolver(background, "web")).Instances()), 0)
}
