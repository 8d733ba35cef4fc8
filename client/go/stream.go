package holdfast

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"sync/atomic"
	"time"
)

// A stream fails after three silent intervals, which leaves time to resume on another member within 3 s.
const heartbeatInterval = 500 * time.Millisecond

// A member with many streams may choose a longer interval, up to this limit.
const maxHeartbeatInterval = 5 * time.Second

// A stream that lasts this long resets the backoff.
const healthyAfter = time.Second

// A read that takes this long has waited for the member, so the client has no backlog of events.
const blockedRead = 250 * time.Microsecond

// errFinished is returned by the handler of a stream's last event.
var errFinished = errors.New("the stream has finished")

// An event has the fields of all server-sent events that this package uses.
type event struct {
	name string
	size int

	ID, WatchID                                   string
	Error                                         *failure
	ClusterID, StartRevision, NextRevision, Epoch number
	ChangedRevision, Revision, HeartbeatMs        number
	Seen                                          struct{ ClusterID, Epoch number }
	More, Complete, Snapshot                      bool
	Changes                                       []wireChange
	Lost, Endpoints                               []string
	Locks                                         []wireLock
	Claims                                        []wireClaim
}

// failure returns the error of an ended event.
func (e *event) failure(from *route) *failure {
	if e.Error == nil {
		return fail(ambiguous, "%s ended the stream without an error code", from)
	}
	return e.Error.fromMember(0)
}

// A wireChange is a change of a key or of a service instance.
type wireChange struct {
	Deleted             bool
	Entry               wireEntry
	Removed, Unroutable bool
	Instance            wireInstance
}

// A stream is a request for server-sent events.
type stream struct {
	method    string
	body      func() object      // called for each attempt
	handle    func(*event) error // an error ends the stream
	heartbeat time.Duration      // the requested interval
	isShared  bool               // an ended event ends only one watch
	confirmed func()             // optional; called when an event shows that the stream is current
	via       *route             // optional; replaces the client's route for one attempt
	detour    int                // the number of endpoints to skip

	token       string // of the current attempt
	established bool   // a member has accepted the request, so a rejected secret is probably being rotated
	responder   *route // the last route that delivered a response

	opening atomic.Pointer[route] // set while an attempt waits for the start of its response
}

// runStream gives a request its own connection, and reopens the stream until it finishes or is rejected. It
// returns nil after errFinished, and a *RejectedError otherwise.
func (c *Client) runStream(ctx context.Context, s *stream) error {
	s.heartbeat = heartbeatInterval
	for pace, refreshes := (backoff{}), 0; ctx.Err() == nil; {
		var f *failure
		s.token, f = c.auth.token(ctx)
		opened := time.Now()
		if f == nil {
			if f = c.streamOnce(ctx, s); f == nil {
				return nil
			}
		}
		if time.Since(opened) >= healthyAfter && !f.isSilent {
			pace, refreshes = backoff{}, 0
		}
		switch {
		case ctx.Err() != nil:
			continue
		case f.class != refused:
			refreshes = 0
		case c.auth.refresh(ctx, s.token, f) && refreshes < 2:
			refreshes++
		case !s.established || !c.auth.awaitsRotation(f):
			return f.rejection()
		}
		if f.isSilent {
			sleep(ctx, pace.nextInBackground())
		} else if !f.skipsPause {
			pace.wait(ctx)
		}
	}
	return waitEnded(ctx, s.method)
}

func (c *Client) streamOnce(parent context.Context, s *stream) *failure {
	used, f := c.members.pick(parent)
	if f != nil {
		c.record(parent, nil, streamPool, f)
		return f
	}
	if s.via != nil {
		used, s.via = s.via, nil
	}
	used, rest := c.members.streamRoute(parent, used, s.detour)
	if rest > 0 {
		f = fail(temporary, "%s is overloaded, and accepts no new streams", used)
		f.retryAfter = rest
		return f
	}
	delay := c.members.dialer.linkDelay()
	limit := 3*s.heartbeat + delay
	// TCP and TLS each need a round trip.
	ctx, timer, cancel := limitSteps(parent, c.keeper.clock, limit+delay, limit)
	defer cancel()
	open := c.search.add(used, cancel)
	defer c.search.remove(open)
	reader := &silenceReader{limit: limit, timer: timer}
	request := s.body()
	request["heartbeatMs"] = milliseconds(s.heartbeat)
	request["call"] = object{"timeoutMs": memberTimeout(c.timeout)}
	s.opening.Store(used)
	body, f := used.post(ctx, streamPool, s.method, s.token, request)
	if s.opening.Store(nil); f == nil {
		defer body.Close()
		reader.body, s.responder = body, used
		if f = c.readEvents(parent, s, reader, open); f == nil || reader.finished {
			// The member is about to end the response. Reading that end keeps the connection reusable.
			reader.limit = 50 * time.Millisecond
			_, _ = io.CopyN(io.Discard, reader, 4096)
		}
	}
	if reader.hadEvent {
		c.outages.streamDelivered()
	}
	if f == nil || parent.Err() != nil {
		return f
	}
	if open.wasMoved.Load() && f.class != refused {
		return fail(ambiguous, "%s has no leader", used)
	}
	if f.Code == ErrUnavailable && ctx.Err() != nil && !reader.finished {
		unsent := f.unsent
		f = fail(f.class, "%s was silent for %v", used, reader.limit.Round(time.Millisecond))
		f.unsent, f.isSilent = unsent, !unsent && !reader.hadEvent
	}
	if !f.isSilent {
		c.record(parent, used, streamPool, f)
	} else if c.members.leave(used, true) {
		c.startDaemon(func(ctx context.Context) { c.explainSilence(ctx, used) })
	}
	f.skipsPause = f.skipsPause || f.retryAfter > 0 // The next attempt avoids this address.
	return f
}

// explainSilence distinguishes a buffering proxy from an outage, after a stream has stayed silent.
func (c *Client) explainSilence(parent context.Context, used *route) {
	ctx, cancel := context.WithTimeout(parent, 3*heartbeatInterval+3*c.members.dialer.linkDelay())
	defer cancel()
	if body, f := used.post(ctx, callPool, "cluster/self", "", object{}); f == nil {
		body.Close()
		c.outages.streamBuffered(used)
	} else if parent.Err() == nil {
		c.outages.failed(f)
	}
}

// readEvents continues while the member has no leader, until the search finds a better member.
func (c *Client) readEvents(ctx context.Context, s *stream, reader *silenceReader, open *openStream) *failure {
	lines := bufio.NewScanner(reader)
	lines.Buffer(make([]byte, 512), maxMessageBytes)
	from, opened := open.route, time.Now()
	for watching, hasLeader, isProven := false, true, false; ; {
		e, err := nextEvent(lines)
		if err == bufio.ErrTooLong {
			return &failure{Code: ErrLimitExceeded, Message: "an event is larger than 64 MiB"}
		} else if err != nil {
			return fail(ambiguous, "the stream from %s broke: %v", from, err)
		}
		reader.hadEvent = true
		switch e.name {
		case "started", "heartbeat":
			if e.HeartbeatMs != 0 {
				reader.limit = 3 * max(s.heartbeat, time.Duration(e.HeartbeatMs)*time.Millisecond)
			}
		case "ended":
			if !s.isShared {
				reader.finished = true
				return e.failure(from)
			}
		case "leaderLost":
			hasLeader = false
			c.search.leaderLost(open)
		case "leaderFound":
			hasLeader, isProven = true, true
			c.search.leaderFound(open)
		case "watching":
			s.established, watching = true, true
		}
		if !hasLeader {
			c.outages.failed(fail(temporary, "%s has no leader", from))
		}
		if err := s.handle(e); err == errFinished {
			return nil
		} else if err != nil {
			return failureOf(err)
		}
		if e.More || e.name == "ended" {
			continue
		}
		// An event from a backlog confirms nothing, because it may be old. Neither do the first events of a
		// stream, because leaderLost may be about to follow.
		isRecent := reader.waited
		reader.waited = false
		if isRecent && watching && hasLeader && time.Since(opened) >= s.heartbeat/2 {
			if !isProven && time.Since(opened) >= healthyAfter {
				isProven = true
				c.search.leaderFound(open)
			}
			if c.record(ctx, from, streamPool, nil); s.confirmed != nil {
				s.confirmed()
			}
		}
	}
}

// nextEvent returns an event only after its terminating empty line has arrived.
func nextEvent(lines *bufio.Scanner) (*event, error) {
	e := &event{}
	var malformed error
	for lines.Scan() {
		field, value, _ := bytes.Cut(lines.Bytes(), []byte(":"))
		switch {
		case string(field) == "event":
			e.name = string(bytes.TrimSpace(value))
		case string(field) == "data" && hasData[e.name]:
			e.size, malformed = len(value), json.Unmarshal(value, e)
		case len(lines.Bytes()) == 0 && e.name != "":
			return e, malformed
		}
	}
	if lines.Err() != nil {
		return nil, lines.Err()
	}
	return nil, io.ErrUnexpectedEOF
}

// hasData lists the events that are decoded. A future event may use a known field name for another type.
var hasData = map[string]bool{"started": true, "watching": true, "keys": true, "service": true, "locks": true,
	"cluster": true, "claims": true, "heartbeat": true, "ended": true}

// A silenceReader cancels the request if one Read takes too long. The time between reads does not count, so a
// busy client is not mistaken for a silent member.
type silenceReader struct {
	body     io.Reader
	limit    time.Duration
	timer    timer
	hadEvent bool
	finished bool // the ended event has arrived
	waited   bool // a Read has blocked since the last complete batch
}

func (r *silenceReader) Read(p []byte) (int, error) {
	r.timer.Reset(r.limit)
	defer r.timer.Stop()
	start := time.Now()
	n, err := r.body.Read(p)
	r.waited = r.waited || time.Since(start) >= blockedRead
	return n, err
}
