package forward

import (
	"errors"
	"net/http"
	"time"

	"github.com/rondel-project/rondel/agent/protocol/http1"
)

const (
	// WatchAfter is how long an instance may take before a goroutine watches whether
	// the client is still there.
	WatchAfter = 100 * time.Millisecond
	// maxInterim bounds 1xx responses before the final one.
	maxInterim = 64
)

var errTooManyInterim = errors.New("too many interim responses")

// await reads response heads until the final one, and forwards interim ones.
func (x *Exchange) await(sent time.Time) outcome {
	x.sentAt = sent
	wait := WatchAfter
	if x.expects {
		wait = x.Config.Continue
	}
	x.up.ReadWithin(sent, wait)
	for interim := 0; ; {
		if o := x.upload.verdict(); o != answered {
			return o
		}
		switch o := x.head(); {
		case o == pending:
			if o := x.upload.verdict(); o != answered {
				return o
			}
			if !x.extendWait(sent) {
				return timedOut
			}
		case o != answered, x.Response.Status >= 200, x.Response.Status == http.StatusSwitchingProtocols:
			return o
		default:
			if interim++; interim > maxInterim {
				return x.reject(errTooManyInterim)
			}
			if !x.interim() {
				return clientGone
			}
		}
	}
}

// head reads the next head of the response, an interim one included, or returns
// pending where it has not come yet.
func (x *Exchange) head() outcome {
	head, err := x.up.ReadHead(http1.Limits{Head: int(x.Config.Limits.ResponseHead)})
	switch {
	case err == nil:
		if x.c.Recall.forbid(); x.c.Recall.happened() { // the body would be cut off
			return failed
		}
		x.responded = true
		if err := x.Response.Parse(head, x.Request.Method); err != nil {
			return x.reject(err)
		}
		if x.Response.ConnectionAuth && x.Response.Status >= 200 {
			x.keepChallenged(x.c)
		}
		return answered
	case notReady(err):
		return pending
	}
	x.responded = x.responded || x.up.Buffered() > 0
	x.noteReset(err)
	if http1.IsMalformed(err) {
		return x.reject(err)
	}
	return failed
}

// reject ends a try whose response is invalid. Another instance is not asked.
func (x *Exchange) reject(err error) outcome {
	x.responded, x.malformed = true, true
	t := x.instance.Target()
	x.c.Log.Warn("response refused", "instance", t.ID, "addr", t.Addr, "limit", x.Config.Limits.ResponseHead, "error", err)
	return failed
}

// extendWait is called each time the instance was silent for the time that it had. It
// forwards the body, or watches the client, and extends the time. It returns false when
// the route's timeout is over.
func (x *Exchange) extendWait(sent time.Time) bool {
	if x.expects {
		// The instance does not support expectations. The client gets the proxy's 100 if
		// it waits for one, and sends the body.
		x.expects = false
		if x.c.In.Buffered() == 0 {
			x.continued, x.committed = true, true
			x.c.Recall.forbid()
			x.sendHead([]byte("HTTP/1.1 100 Continue\r\n\r\n"), 0) // an error shows again when the body is read
		}
		startUpload(x, true)
	}
	if x.upload == nil {
		startUpload(x, false)
	}
	now := time.Now()
	limit := x.Route.Timeouts.Response
	left := limit
	if done := x.upload.finished.Load(); done != 0 {
		since := time.Unix(0, done)
		if since.Before(sent) {
			since = sent
		}
		left = limit - now.Sub(since)
	}
	if left <= 0 {
		return false
	}
	x.up.Resume()
	x.up.ReadWithin(now, left)
	return true
}

// interim forwards a 1xx, and starts a body that was waiting for a 100. It reports
// whether the client is still there.
func (x *Exchange) interim() bool {
	isContinue := x.Response.Status == http.StatusContinue
	if x.Request.Minor > 0 && !(isContinue && x.continued) {
		x.continued = x.continued || isContinue
		x.committed = true
		x.c.Out = x.appendInterim(x.c.Out[:0])
		if x.sendHead(x.c.Out, 0) != nil {
			return false
		}
	}
	if isContinue && x.expects {
		x.expects = false
		startUpload(x, true)
	}
	return true
}
