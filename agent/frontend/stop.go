package frontend

import (
	"context"
	"sync"
	"time"
)

const (
	stopPoll = 20 * time.Millisecond

	// A stopping agent waits up to lullWait for a moment without a request older than slowRequest.
	lullWait    = 2 * time.Second
	slowRequest = 250 * time.Millisecond

	// A WebSocket has closeGrace for its closing handshake while the ports are closed, and remoteGrace if
	// the agent of its instance stops.
	closeGrace  = 250 * time.Millisecond
	remoteGrace = 2 * time.Second
)

// Drain waits for the requests that are running here, and for those of other members at the instances
// here, up to timeouts.drain. New requests are served meanwhile.
func (f *Frontend) Drain(ctx context.Context) {
	var others sync.WaitGroup
	others.Go(func() { f.AwaitTraffic(ctx) })
	defer others.Wait()
	began, limit := time.Now(), f.config.Load().Proxy.Timeouts.Drain
	notice := time.AfterFunc(time.Second, func() { f.log.Info("waiting for requests to end, new ones are still served", "at_most", limit) })
	defer notice.Stop()
	if !poll(ctx, limit, func() bool { return !f.proxy.HasRequestBefore(began) }) {
		f.overdue.Store(&began)
	}
}

// AwaitLull waits for a good moment to close the ports: they stay closed until the last request has ended.
func (f *Frontend) AwaitLull(ctx context.Context) {
	poll(ctx, min(lullWait, f.config.Load().Proxy.Timeouts.Drain), func() bool {
		return f.overdue.Load() != nil || !f.proxy.HasRequestBefore(time.Now().Add(-slowRequest)) && !f.proxy.IsWithinFrame()
	})
}

// runProxy runs the proxy. Once ctx has ended, it ends what would keep the process from exiting.
func (f *Frontend) runProxy(ctx context.Context) error {
	running, stopped := context.WithCancel(context.WithoutCancel(ctx))
	defer stopped()
	defer context.AfterFunc(ctx, func() {
		closed := time.Now()
		poll(running, f.config.Load().Proxy.Timeouts.Drain, func() bool {
			f.proxy.EndStreams("", closeGrace)
			if t := f.overdue.Load(); t == nil || time.Since(closed) < closeGrace || !f.proxy.HasRequestBefore(*t) {
				return false
			}
			f.log.Warn("requests are aborted after proxy.timeouts.drain")
			f.Abort()
			return true
		})
	})()
	return f.proxy.Run(ctx)
}

// poll reports whether done has become true within the limit.
func poll(ctx context.Context, limit time.Duration, done func() bool) bool {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	for !done() {
		select {
		case <-ctx.Done():
			return false
		case <-time.After(stopPoll):
		}
	}
	return true
}
