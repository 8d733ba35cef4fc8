package holdfast

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"
)

const (
	cacheWriteInterval   = time.Second
	cacheRefreshInterval = 30 * time.Second
)

// A cache keeps settings or instances in a file, so that a program can start while the cluster is down. The
// methods markChanged, startWriter and discardIfDenied accept a nil cache.
type cache struct {
	path, query string
	log         *log.Logger
	now         func() instant
	wake        chan struct{}
	hasChanged  atomic.Bool // since the last write

	mu       sync.Mutex // held while the file is written or deleted
	savedAt  instant    // the time in the last written file
	deniedAt instant    // data from before this time must not be written
	failing  bool       // a failed write has been logged
}

type cacheRecord struct {
	Query       string          `json:"query"`
	CurrentAtMs int64           `json:"currentAtMs"`
	Data        json.RawMessage `json:"data"`
}

// A cacheSource returns the data to save and the time at which that data was last current. The data is nil
// until a member with a leader has confirmed it.
type cacheSource func() (data any, currentAt instant)

// newCache returns nil for an empty path.
func (c *Client) newCache(path, query string) (*cache, error) {
	if path == "" {
		return nil, nil
	}
	absolute, err := filepath.Abs(path)
	if err != nil {
		return nil, reject(ErrInvalidArgument, "the cache file %s: %v; use an absolute path", path, err)
	}
	return &cache{path: absolute, query: "go " + query, log: c.log, now: c.keeper.now,
		wake: make(chan struct{}, 1)}, nil
}

// load decodes the file into data, and returns the time at which the data was last current.
func (c *cache) load(data any) (currentAt instant, err error) {
	body, err := readCacheFile(c.path)
	if err != nil {
		return instant{}, err
	}
	var record cacheRecord
	if json.Unmarshal(body, &record) != nil || record.Query != c.query {
		return instant{}, errors.New("the file belongs to another query or SDK")
	}
	age := max(0, time.Since(time.UnixMilli(record.CurrentAtMs)))
	return c.now().minus(age), json.Unmarshal(record.Data, data)
}

func (c *cache) logStart(currentAt instant) {
	c.log.Printf("holdfast: starting from the cache file %s, which was current %v ago", c.path,
		c.now().since(currentAt).Round(time.Second))
}

// explain adds the reason why the file is unusable to the error of the first read.
func (c *cache) explain(err, reason error) error {
	var rejected *RejectedError
	if !errors.As(err, &rejected) {
		return err
	}
	extended := *rejected
	extended.Message += fmt.Sprintf("; cannot use the cache file %s: %v", c.path, reason)
	return &extended
}

// markChanged schedules a write, and never blocks.
func (c *cache) markChanged() {
	if c != nil {
		c.hasChanged.Store(true)
		signal(c.wake)
	}
}

// startWriter keeps the file current in the background. The function stop waits for a final write.
func (c *cache) startWriter(source cacheSource) (stop func()) {
	if c == nil {
		return func() {}
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan struct{})
	go func() {
		defer close(done)
		refresh := time.NewTicker(cacheRefreshInterval)
		defer refresh.Stop()
		for {
			select {
			case <-c.wake:
			case <-refresh.C:
			case <-ctx.Done():
				c.save(source)
				return
			}
			c.save(source)
			sleep(ctx, cacheWriteInterval)
		}
	}()
	return func() {
		cancel()
		<-done
	}
}

func (c *cache) save(source cacheSource) {
	c.mu.Lock()
	defer c.mu.Unlock()
	isPending := c.hasChanged.Swap(false) || c.failing
	data, currentAt := source()
	isDenied := c.deniedAt != (instant{}) && currentAt.steady <= c.deniedAt.steady
	if data == nil || isDenied || !isPending && currentAt == c.savedAt {
		return
	}
	body, err := encode(object{"query": c.query, "data": data,
		"currentAtMs": time.Now().Add(-c.now().since(currentAt)).UnixMilli()})
	if err == nil {
		err = writeCacheFile(c.path, body)
	}
	if err != nil && !c.failing {
		c.log.Printf("holdfast: cannot write the cache file %s: %v", c.path, err)
	}
	c.savedAt, c.failing = currentAt, err != nil
}

// discardIfDenied deletes the file after a permission error, because a restart during an outage would otherwise
// restore the access. Writing resumes only after a member has granted access to the data again.
// Rejected credentials delete the file only at the start, because they may be being rotated.
func (c *cache) discardIfDenied(err error, isStart bool) {
	if c == nil || !(hasCode(err, ErrPermissionDenied) || isStart && isDenial(err)) {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := removeCacheFile(c.path); err != nil && c.deniedAt == (instant{}) {
		c.log.Printf("holdfast: cannot delete the cache file after a permission error: %v", err)
	}
	c.deniedAt = c.now()
}

func isDenial(err error) bool {
	return hasCode(err, ErrPermissionDenied, ErrNotLoggedIn, ErrInvalidToken, ErrWrongPassword)
}
