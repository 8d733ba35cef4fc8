package holdfast_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"holdfast"
	"holdfast/holdfasttest"
)

// streamCounts counts the requests to streams/watch.
type streamCounts struct {
	streams, watches atomic.Int32 // open now
	openings         atomic.Int32 // of watches, in total
}

// connectCounted rejects every stream that watches the key "culprit".
func connectCounted(t *testing.T) (*holdfast.Client, *streamCounts) {
	member, counts := forwardTo(holdfasttest.Start(t).Endpoint), &streamCounts{}
	return connect(t, at(serve(t, func(w http.ResponseWriter, r *http.Request) {
		text, _ := io.ReadAll(r.Body)
		body := string(text)
		if strings.Contains(body, "culprit") {
			http.Error(w, `{"error": {"code": "invalid_argument"}}`, http.StatusBadRequest)
			return
		}
		if r.Body = io.NopCloser(strings.NewReader(body)); r.URL.Path == "/v1/streams/watch" {
			watches := int32(strings.Count(body, `"id"`))
			counts.openings.Add(watches)
			counts.watches.Add(watches)
			defer counts.watches.Add(-watches)
			counts.streams.Add(1)
			defer counts.streams.Add(-1)
		}
		member.ServeHTTP(w, r)
	}).URL)), counts
}

func TestManyWatchesNeedFewOpeningsAndOneStream(t *testing.T) {
	const count = 63
	client, counts := connectCounted(t)
	var watches []*holdfast.Watch
	for i := 0; i < count; i++ {
		watches = append(watches, must(client.Watch(background, holdfast.Key("k"), 0)))
	}
	before := must(client.Put(background, "k", "v"))
	eventually(t, "one stream remains", func() bool {
		return counts.streams.Load() == 1 && counts.watches.Load() == count
	})
	if openings := counts.openings.Load(); openings > 10*count {
		t.Errorf("%d watches were opened %d times", count, openings)
	}
	after := must(client.Put(background, "k", "v"))
	for _, watch := range watches {
		wantEqual(t, must(watch.Next(within(t, patience))).Number, before)
		wantEqual(t, must(watch.Next(within(t, patience))).Number, after)
		watch.Close()
	}
	eventually(t, "no stream remains", func() bool { return counts.streams.Load() == 0 })
}

func TestASlowConsumerLeavesTheStreamAndLosesNothing(t *testing.T) {
	client, counts := connectCounted(t)
	slow := must(client.Watch(background, holdfast.Key("k"), 0))
	fast := must(client.Watch(background, holdfast.Key("k"), 0))
	var revisions []uint64
	for i := 0; i < 6; i++ {
		revisions = append(revisions, must(client.Put(background, "k", strings.Repeat("x", holdfast.MaxFeedBytes/4))))
		wantEqual(t, must(fast.Next(within(t, patience))).Number, revisions[i])
	}
	fast.Close()
	eventually(t, "no stream remains", func() bool { return counts.streams.Load() == 0 })
	for _, revision := range revisions {
		wantEqual(t, must(slow.Next(within(t, patience))).Number, revision)
	}
}

func TestARejectedStreamEndsOnlyTheInvalidWatch(t *testing.T) {
	client, _ := connectCounted(t)
	valid := must(client.Watch(background, holdfast.Key("k"), 0))
	_, err := client.Watch(background, holdfast.Key("culprit"), 0)
	wantError(t, err, holdfast.ErrInvalidArgument)
	revision := must(client.Put(background, "k", "v"))
	wantEqual(t, must(valid.Next(within(t, patience))).Number, revision)
}

// twoFronts returns a client with two addresses of one member. A read returns the address that served it.
func twoFronts(t *testing.T, stream func(w http.ResponseWriter, r *http.Request) (handled bool)) *holdfast.Client {
	member := forwardTo(holdfasttest.Start(t).Endpoint)
	front := func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/config/get" {
			respondWith(w, r.Host)
		} else if !stream(w, r) {
			member.ServeHTTP(w, r)
		}
	}
	return connect(t, holdfast.Options{Endpoints: []string{serve(t, front).URL, serve(t, front).URL}})
}

func TestStreamsAvoidAnOverloadedMember(t *testing.T) {
	var overloaded atomic.Value
	var rejections atomic.Int32
	client := twoFronts(t, func(w http.ResponseWriter, r *http.Request) bool {
		if r.Host != overloaded.Load() {
			return false
		}
		rejections.Add(1)
		w.Header().Set("Retry-After", "60")
		http.Error(w, `{"error": {"code": "overloaded"}}`, http.StatusServiceUnavailable)
		return true
	})
	overloaded.Store(must(client.Get(background, "k")).Value)
	for i := 0; i < 5; i++ {
		must(client.Watch(background, holdfast.Key(fmt.Sprint(i)), 0))
	}
	wantEqual(t, rejections.Load() <= 2, true)
}

func TestAStreamTriesAnUnreachableMemberOnceWhileTheOtherIsOverloaded(t *testing.T) {
	t.Parallel()
	var attempts atomic.Int32
	rejections := make(chan int32, 100)
	overloaded := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		rejections <- attempts.Swap(0)
		w.Header().Set("Retry-After", "1")
		http.Error(w, `{"error": {"code": "overloaded"}}`, http.StatusServiceUnavailable)
	}))
	t.Cleanup(overloaded.Close)
	down := must(net.Listen("tcp", "127.0.0.1:0")) // A failed handshake counts like a refused connection.
	t.Cleanup(func() { down.Close() })
	go func() {
		for conn, err := down.Accept(); err == nil; conn, err = down.Accept() {
			attempts.Add(1)
			conn.Close()
		}
	}()
	client := connect(t, holdfast.Options{Endpoints: []string{overloaded.URL, "https://" + down.Addr().String()},
		TLS: holdfast.TLSOptions{Auto: true}, ErrorLog: log.New(io.Discard, "", 0)})
	go client.Watch(background, holdfast.Key("k"), 0)
	receive(t, rejections)
	wantEqual(t, receive(t, rejections) <= 1, true)
}

func TestAStreamCanReturnMinutesAfterAFailover(t *testing.T) {
	t.Parallel()
	type opening struct {
		host string
		cut  context.CancelFunc
	}
	streams := make(chan opening, 100)
	client := twoFronts(t, func(_ http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path == "/v1/streams/watch" {
			ctx, cut := context.WithCancel(r.Context())
			*r = *r.WithContext(ctx)
			streams <- opening{r.Host, cut}
		}
		return false
	})
	watch := must(client.Watch(background, holdfast.Key("k"), 0))
	// The choice is random, so half of the rounds return to the address that has failed.
	for round, failed, stream := 0, (opening{}), receive(t, streams); stream.host != failed.host; round++ {
		wantEqual(t, round < 40, true)
		failed = stream
		failed.cut()
		wantEqual(t, receive(t, streams).host != failed.host, true)
		var delay time.Duration
		eventually(t, "a rebalancing is pending", func() bool {
			delay = client.SkipRebalanceDelay()
			return delay != 0
		})
		if delay < 45*time.Second || delay > 5*time.Minute { // Part of the delay has passed.
			t.Errorf("the delay is %v", delay)
		}
		stream = receive(t, streams)
		eventually(t, "the reads follow", func() bool { return must(client.Get(background, "k")).Value == stream.host })
		revision := must(client.Put(background, "k", "v"))
		wantEqual(t, must(watch.Next(within(t, patience))).Number, revision)
	}
}

func TestOnlyAFewPinnedStreamsOutlastAShortage(t *testing.T) {
	t.Parallel()
	const count = 5
	var merged atomic.Bool
	acceptOneWatch := func(w http.ResponseWriter, r *http.Request) {
		var request struct{ Watches []struct{ ID string } }
		if json.Unmarshal(must(io.ReadAll(r.Body)), &request) != nil || len(request.Watches) == 0 {
			http.NotFound(w, r)
			return
		}
		merged.CompareAndSwap(false, len(request.Watches) == count)
		w.Header().Set("Content-Type", "text/event-stream")
		emit := func(name, data string) { fmt.Fprintf(w, "event: %s\ndata: %s\n\n", name, data) }
		emit("started", `{"heartbeatMs": 60000}`)
		emit("watching", `{"id": "0", "startRevision": 1}`)
		for _, watch := range request.Watches[1:] {
			emit("ended", `{"id": "`+watch.ID+`", "error": {"code": "overloaded"}}`)
		}
		w.(http.Flusher).Flush()
		<-r.Context().Done()
	}
	client := connect(t, holdfast.Options{Endpoints: []string{serve(t, acceptOneWatch).URL}})
	for i := 0; i < count; i++ {
		must(client.Watch(background, holdfast.Key(fmt.Sprint(i)), 0))
	}
	wantEqual(t, merged.Load(), false)
	client.SkipRebalanceDelay()
	eventually(t, "the streams merge", merged.Load)
}
