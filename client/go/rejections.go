package holdfast

import (
	"context"
	"time"
)

const (
	reportPause       = 250 * time.Millisecond
	failedReportPause = 2 * time.Second
)

// A validationReport is the newest verdict, and the watch to which it applies.
type validationReport struct {
	watchID    string // empty until a member has opened the watch
	revision   uint64
	isRejected bool
}

func (f *Settings) watchOpened(id string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.report.watchID = id
	f.reportChanged.notify()
}

// reportRejections sends one report at a time, until ctx ends. See "Reporting a rejection" in
// docs/internals/client-protocol.md.
func (f *Settings) reportRejections(ctx context.Context, c *Client) {
	var reported validationReport
	var listedIn string // the watch that may be listed as rejecting
	f.reportChanged.listen(ctx.Done(), func() {
		for ctx.Err() == nil {
			f.mu.Lock()
			wanted := f.report
			f.mu.Unlock()
			if wanted.watchID == "" || wanted == reported || (!wanted.isRejected && wanted.watchID != listedIn) {
				return
			}
			err := c.call(ctx, &request{method: "config/reportValidation", mayBorrow: true,
				body: object{"watchId": wanted.watchID, "revision": wanted.revision, "rejected": wanted.isRejected}})
			if listedIn = wanted.watchID; err != nil && !hasCode(err, ErrInvalidArgument) {
				reported = validationReport{}
				sleep(ctx, failedReportPause)
				continue
			}
			if reported = wanted; !wanted.isRejected {
				listedIn = ""
			}
			sleep(ctx, reportPause)
		}
	})
}
