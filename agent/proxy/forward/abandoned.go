package forward

import (
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/rondel-project/rondel/agent/internal/contain"
	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/proxy/upstream"
)

// resetAfter is how long an HTTP/2 instance may go on with an abandoned request. Only a reset tells it that the
// client has left, and after a reset it never says when its work has ended. So the reset waits, but not for a long poll.
const resetAfter = 3 * time.Second

// abandoned has the requests that have lost their client before the response, at instances with max_connections. Many
// servers finish such a request anyway, so it still counts there. That limit also bounds their number.
type abandoned struct {
	stopped context.Context
	stop    context.CancelFunc
	running sync.WaitGroup
}

// EndAbandoned closes the connections of requests that have no client. It is called after the last exchange.
func (f *Forwarder) EndAbandoned() {
	f.abandoned.stop()
	f.abandoned.running.Wait()
}

// keepsPlace reports whether the request would still count at its instance without a client.
func (x *Exchange) keepsPlace() bool {
	i, ok := x.instance.(interface{ IsLimited() bool })
	return ok && i.IsLimited() && x.delivered
}

// releaseUnanswered ends a try that has ended on the client's side before the response. The exchange does not wait for
// the instance, so the client's connection, the access log and a stop of the agent do not either.
func (x *Exchange) releaseUnanswered() {
	if !x.keepsPlace() {
		x.release(false)
		return
	}
	t, until := x.instance.Target(), x.responseDeadline()
	if sent, _ := x.endUpload(); !sent && t.Protocol == upstream.FastCGI { // only Close gives a script the rest of its body
		x.release(false)
		return
	}
	if soon := time.Now().Add(resetAfter); t.Multiplexed() && soon.Before(until) {
		until = soon
	}
	x.c.Carrier.Use(nil, nil)
	a, i, up, limits := &x.c.abandoned, x.instance, x.up, x.responseLimits()
	x.up = nil
	a.running.Go(func() {
		defer contain.Panic(contain.Proxy, nil)
		defer i.Leave()
		defer up.Abort()
		defer context.AfterFunc(a.stopped, up.Abort)()
		defer t.AfterFailure(up.Abort)() // a machine that has gone closes nothing
		// An HTTP/1 server takes the closed half for a client that has left. A script learns that only when it
		// writes, and the agent beside it would close the whole connection.
		if t.Multiplexed() || t.Protocol == upstream.FastCGI || up.HangUp() == nil {
			skipToResponse(up, until, limits)
		}
	})
}

// responseDeadline returns when timeouts.response ends, if no more of the body is sent.
func (x *Exchange) responseDeadline() time.Time {
	since, ok := x.waitsSince()
	if !ok {
		since = time.Now()
	}
	return since.Add(x.Route.Timeouts.Response)
}

// skipToResponse reads until the headers of the final response, an error, or the deadline. It BLOCKS.
func skipToResponse(up *http1.Conn, until time.Time, limits http1.Limits) {
	up.Resume()
	_ = up.SetReadDeadline(until) // fails only if the connection is closed, and then the read fails, too
	var r http1.Response
	for range maxInterim {
		head, err := up.ReadHead(limits)
		if err != nil || r.ParseUntidy(head, nil) != nil || r.Status >= http.StatusOK || r.Status == http.StatusSwitchingProtocols {
			return
		}
	}
}
