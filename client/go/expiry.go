package holdfast

import (
	"context"
	"errors"
	"time"
)

// PutWithTTL writes a key that expires after ttl, which must be at least 100 ms. The key outlives the client.
// A later write replaces the TTL, and a write without a TTL makes the key permanent.
func (c *Client) PutWithTTL(ctx context.Context, key, value string,
	ttl time.Duration) (revision uint64, err error) {
	return c.putExpiring(ctx, object{"key": blob(key), "value": blob(value)}, ttl)
}

// CompareAndSwapWithTTL combines the condition of CompareAndSwap with the expiry of PutWithTTL.
func (c *Client) CompareAndSwapWithTTL(ctx context.Context, key, value string, expected uint64,
	ttl time.Duration) (revision uint64, err error) {
	return c.putExpiring(ctx, object{"key": blob(key), "value": blob(value), "expected": expected}, ttl)
}

// putExpiring attaches the key to a new lease, which the keeper does not renew.
func (c *Client) putExpiring(ctx context.Context, put object, ttl time.Duration) (uint64, error) {
	if ttl < minTTL {
		return 0, reject(ErrInvalidArgument,
			"the TTL is %v, but the minimum is %v; use a duration with a unit, or Put for a permanent key",
			ttl, minTTL)
	}
	for deadline := c.deadline(); ; {
		var granted struct{ Lease number }
		err := c.call(ctx, &request{method: "leases/grant", body: object{"ttlMs": milliseconds(ttl)},
			result: &granted, deadline: deadline})
		if err != nil {
			return 0, err
		}
		var written struct{ Revision number }
		put["lease"] = granted.Lease
		err = c.call(ctx, &request{method: "config/put", body: object{"put": put}, result: &written,
			effect: exactlyOnce, deadline: deadline})
		if hasCode(err, ErrLeaseNotFound) {
			continue
		}
		if errors.Is(err, ErrRejected) {
			c.cleanUp(deadline, func(ctx context.Context) {
				_ = c.retry(ctx, &request{method: "leases/revoke", body: object{"lease": granted.Lease}})
			})
		}
		return uint64(written.Revision), err
	}
}
