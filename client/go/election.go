package holdfast

import (
	"context"
	"sync"
)

type wireLock struct{ Holders []wireHolder }

type wireHolder struct {
	Token, ValueRevision number
	Owner, Value         string
	AskedToResign        bool
	UnlockedBy           string
}

// A Leader is the winner of an election. The zero value means that the election has no leader.
type Leader struct {
	Token        uint64
	Owner, Value string
}

func leaderOf(locks []wireLock) Leader {
	holder := itemAt(itemAt(locks, 0).Holders, 0)
	return Leader{uint64(holder.Token), holder.Owner, holder.Value}
}

type proclamation struct {
	value    string
	revision number
}

// A Leadership is the lock of an election's leader. Call Release to resign.
type Leadership struct {
	*Lock
	asked chan struct{}

	newestMu sync.Mutex
	newest   proclamation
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
	l := &Leadership{Lock: lock, asked: make(chan struct{})}
	l.inBackground(l.watchElection)
	return l, nil
}

func (l *Leadership) inBackground(task func()) {
	if l.client.addTask() {
		go func() {
			defer l.client.tasks.Done()
			task()
		}()
	}
}

// watchElection acts on a request to resign, and on a value that a restore has undone.
func (l *Leadership) watchElection() {
	w := holdersWatch(l.name, func(e *event) error {
		holder := itemAt(itemAt(e.Locks, 0).Holders, 0)
		if uint64(holder.Token) != l.Token() {
			return nil
		}
		if holder.AskedToResign && !isDone(l.asked) {
			close(l.asked)
		}
		if newest := l.remember(holder.Value, holder.ValueRevision); newest.value != holder.Value {
			l.inBackground(func() { l.proclaimAgain(newest) })
		}
		return nil
	})
	w.established = true
	if err := l.client.runWatch(l.work, w); err != nil && l.work.Err() == nil {
		l.client.log.Printf("holdfast: the leader of %q will not receive requests to resign: %v", l.name, err)
	}
}

// remember returns the newest known proclamation.
func (l *Leadership) remember(value string, revision number) proclamation {
	l.newestMu.Lock()
	defer l.newestMu.Unlock()
	if revision >= l.newest.revision {
		l.newest = proclamation{value, revision}
	}
	return l.newest
}

// proclaimAgain has no effect if the cluster has a newer value.
func (l *Leadership) proclaimAgain(lost proclamation) {
	for l.work.Err() == nil {
		body := object{"lock": l.name, "token": l.Token(), "value": lost.value, "valueRevision": lost.revision}
		if !hasCode(l.client.call(l.work, &request{method: "locks/proclaim", body: body}), ErrUnavailable) {
			return
		}
	}
}

// AskedToResign returns a channel that is closed when another client, such as "holdfast resign", asks this
// leader to resign. The leader should then stop its work and call Release.
func (l *Leadership) AskedToResign() <-chan struct{} { return l.asked }

// Proclaim changes the leader's value.
func (l *Leadership) Proclaim(ctx context.Context, value string) error {
	return l.withToken(ctx, func(token uint64, send sendFunc) error {
		body := object{"lock": l.name, "token": token, "value": value}
		var done struct{ Revision number }
		err := send(ctx, &request{method: "locks/proclaim", body: body, result: &done, effect: exactlyOnce})
		if err == nil {
			l.remember(value, done.Revision)
		} else if hasCode(err, ErrNotHolder) {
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
	return leaderOf(result.Locks), nil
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
	w := holdersWatch(name, func(e *event) error {
		leader := leaderOf(e.Locks)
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
