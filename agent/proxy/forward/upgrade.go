package forward

import (
	"bytes"
	"net/http"
	"time"

	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/proxy/header"
	"github.com/rondel-project/rondel/agent/proxy/tunnel"
	"github.com/rondel-project/rondel/agent/telemetry/accesslog"
)

// upgrade forwards a 101, if the client has asked for it. The tunnel starts after the
// exchange has ended.
func (x *Exchange) upgrade() (keep bool) {
	if !x.UpgradePasses() || !x.Response.SwitchesTo(x.Request.Protocol) {
		x.End = accesslog.EndInvalid
		x.policy.RecordFailure("it switched protocols without a request to do so")
		t := x.instance.Target()
		x.c.Log.Warn("instance switched protocols without a request to do so", "instance", t.ID, "addr", t.Addr)
		x.release(false)
		return x.Answer(header.Answer{Status: http.StatusBadGateway, Text: "the instance switched protocols without a request to do so"})
	}
	c := x.c
	if _, o := x.endUpload(); o == clientGone {
		x.OnClientError(nil)
		return false
	}
	c.Out = x.appendResponse(c.Out[:0], true, false)
	x.policy.AwaitBinding()
	if x.notes.logged {
		x.notes.first = time.Now()
	}
	if err := x.sendHead(c.Out, 0); err != nil {
		x.OnClientError(err)
		c.In.Close()
		return false
	}
	x.status = http.StatusSwitchingProtocols
	x.observe()
	x.recordResponse()
	x.switched = true
	return false
}

// Tunnel returns the tunnel that follows an upgrade, and the connection to the instance. It
// returns nil if no upgrade has happened.
func (x *Exchange) Tunnel() (*tunnel.Tunnel, *http1.Conn) {
	if !x.switched {
		return nil, nil
	}
	x.replay = x.c.forget(x.replay)
	c := x.c
	t := &tunnel.Tunnel{
		Instance: x.instance, Observer: x.Observer, Idle: x.Route.Timeouts.Tunnel, Stuck: x.Config.Timeouts.Body,
		In: c.In.Consumed() - x.notes.inFrom, Out: c.In.Sent() - x.notes.outFrom, Access: c.Access,
		WebSocket: bytes.EqualFold(x.Request.Protocol, []byte("websocket")),
	}
	if x.notes.logged {
		t.Entry = x.entry().Copy()
		t.Entry.Body = -x.notes.heads
	}
	if x.Queued > 0 {
		x.Observer.Queued(x.Queued)
	}
	return t, x.up
}
