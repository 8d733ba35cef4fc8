package holdfast

import "context"

type wireLock struct {
	Holders []struct {
		Token         number
		Owner, Value  string
		AskedToResign bool
		UnlockedBy    string
	}
}

// A Leader is the winner of an election. The zero value means that the election has no leader.
type Leader struct {
	Token        uint64
	Owner, Value string
}

func leaderOf(locks []wireLock) (leader Leader, askedToResign bool) {
	if len(locks) == 0 || len(locks[0].Holders) == 0 {
		return Leader{}, false
	}
	holder := locks[0].Holders[0]
	return Leader{uint64(holder.Token), holder.Owner, holder.Value}, holder.AskedToResign
}

// A Leadership is the lock of an election's leader. Call Release to resign.
type Leadership struct {
	*Lock
	asked chan struct{}
}

// Campaign waits until this candidate is elected. Observers of the election receive value, such as the
// candidate's address. Campaign behaves like Lock, but also waits if the cluster is unavailable at the start.
func (c *Client) Campaign(ctx context.Context, name, value string,
	options ...LockOption) (*Leadership, error) {
	candidate := &claim{terms: terms{name: name, mode: "candidate"}, queue: true, outlastsOutages: true,
		fields: object{"value": value}}
	lock, err := c.acquire(ctx, candidate, options)
	if err != nil {
		return nil, err
	}
	l := &Leadership{lock, make(chan struct{})}
	if c.addTask() {
		go func() {
			defer c.tasks.Done()
			l.awaitRequestToResign()
		}()
	}
	return l, nil
}

func (l *Leadership) awaitRequestToResign() {
	w := leaderWatch(l.name, func(leader Leader, askedToResign bool) error {
		if leader.Token != l.Token() || !askedToResign {
			return nil
		}
		close(l.asked)
		return errFinished
	})
	w.established = true
	if err := l.client.runWatch(l.work, w); err != nil && l.work.Err() == nil {
		l.client.log.Printf("holdfast: the leader of %q will not receive requests to resign: %v", l.name, err)
	}
}

// AskedToResign returns a channel that is closed when another client, such as "holdfast resign", asks this
// leader to resign. The leader should then stop its work and call Release.
func (l *Leadership) AskedToResign() <-chan struct{} { return l.asked }

// Proclaim changes the leader's value.
func (l *Leadership) Proclaim(ctx context.Context, value string) error {
	return l.withToken(ctx, func(token uint64, send sendFunc) error {
		body := object{"lock": l.name, "token": token, "value": value}
		err := send(ctx, &request{method: "locks/proclaim", body: body, effect: exactlyOnce})
		if hasCode(err, ErrNotHolder) {
			return l.lose()
		}
		return err
	})
}

func checkElection(name string) error {
	if name == "" { // The API would list all locks.
		return reject(ErrInvalidArgument, "the name of the election is empty")
	}
	return nil
}

// Leader returns the current leader of an election, or the zero Leader.
func (c *Client) Leader(ctx context.Context, name string) (Leader, error) {
	if err := checkElection(name); err != nil {
		return Leader{}, err
	}
	var result struct{ Locks []wireLock }
	body := object{"lock": name, "holdersOnly": true}
	if err := c.call(ctx, &request{method: "locks/inspect", body: body, result: &result}); err != nil {
		return Leader{}, err
	}
	leader, _ := leaderOf(result.Locks)
	return leader, nil
}

// An Observer reports the leaders of an election.
type Observer struct{ feed feed[Leader] }

// Observe watches an election. The context limits only the opening of the watch. Call Close to stop the
// watch.
func (c *Client) Observe(ctx context.Context, name string) (*Observer, error) {
	if err := checkElection(name); err != nil {
		return nil, err
	}
	const maxQueued = 64
	o := &Observer{}
	var last *Leader
	w := leaderWatch(name, func(leader Leader, _ bool) error {
		if o.feed.setReady(); last != nil && *last == leader {
			return nil
		}
		last = &leader
		return o.feed.push(leader, maxFeedBytes/maxQueued)
	})
	if err := o.feed.open(ctx, c, w); err != nil {
		return nil, err
	}
	return o, nil
}

// Next first returns the current leader, and then waits for each change of the leader or its value. A leader
// that is replaced quickly may be skipped.
func (o *Observer) Next(ctx context.Context) (Leader, error) { return o.feed.next(ctx) }

// Close stops the observer.
func (o *Observer) Close() { o.feed.close() }

func leaderWatch(name string, report func(leader Leader, askedToResign bool) error) *watch {
	return holdersWatch(name, func(e *event) error { return report(leaderOf(e.Locks)) })
}

func holdersWatch(name string, report func(*event) error) *watch {
	var after number
	w := &watch{kind: "locks"}
	w.options = func() object { return object{"lock": name, "holdersOnly": true, "after": after} }
	w.handle = func(e *event) error {
		if e.name != "locks" {
			return nil
		}
		after = e.ChangedRevision
		return report(e)
	}
	return w
}
