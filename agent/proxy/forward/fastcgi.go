package forward

import (
	"bytes"
	"net/http"
	"strings"
	"time"

	"github.com/rondel-project/rondel/agent/proxy/fastcgi"
	"github.com/rondel-project/rondel/agent/proxy/header"
	"github.com/rondel-project/rondel/agent/proxy/upstream"
	"github.com/rondel-project/rondel/agent/telemetry/accesslog"
)

// translate lets a new connection to a local FastCGI instance carry HTTP. For another member's
// instance, its agent does that.
func (x *Exchange) translate(at *upstream.Target) {
	if at.Protocol != upstream.FastCGI || at.Tunnel {
		return
	}
	x.belowFastCGI = x.up.Conn
	c := fastcgi.NewConn(x.up.Conn, at.ID, x.Config.Private, x.c.ScriptLog)
	if x.up.Conn = c; x.stored != nil {
		x.up.Conn = c.Stored(x.stored)
	}
}

// appendCall appends what a FastCGI instance needs before the request.
func appendCall(dst []byte, x *Exchange) []byte {
	r, peer := x.Route, x.Peer
	call := fastcgi.Call{
		Root: r.Files.Root, Index: r.Files.Index, Scripts: r.FastCGI.Scripts, Params: r.FastCGI.Params, Prefix: x.Prefix,
		NoCatchAll: !r.FastCGI.CatchAll, User: x.User,
		Protocol: x.Protocol, HTTPS: x.Origin.HTTPS,
		RemoteAddr: x.Origin.Client, ServerAddr: peer.Local.Addr().AppendTo(make([]byte, 0, 48)),
	}
	if bytes.Equal(x.Origin.Client, peer.Text) { // otherwise the port is a trusted proxy's
		call.RemotePort = peer.Addr.Port()
	}
	if x.Rewritten != nil {
		call.URI, call.Candidate = x.Request.Target, x.Candidate
	}
	if len(call.Scripts) > 1 { // no rule applies to the first
		call.Links = r.Files.Links
		x.policy.PermitScripts(&call)
		x.tentative = len(call.Decided) > 0
	}
	return call.Append(dst)
}

// isRejection reports whether the agent beside a FastCGI instance has made the response.
func isRejection(x *Exchange) bool {
	return x.Response.Status >= http.StatusBadRequest && x.instance.Target().Protocol == upstream.FastCGI && x.Response.Value(fastcgi.RejectedHeader) != nil
}

// endRejected ends a try that the agent has rejected. The same instance gets another one if the script only has paths
// that were not asked about, and these pass. Otherwise the client gets the proxy's own error, with the route's page.
func endRejected(x *Exchange) (again, keep bool) {
	a := header.Answer{Status: x.Response.Status, Text: string(x.Response.Value(fastcgi.RejectedHeader))}
	undecided := strings.Fields(string(x.Response.Value(fastcgi.UndecidedHeader)))
	if again = x.tentative && len(undecided) > 0 && !x.truncated; !again {
		x.recordResponse()
	}
	x.up.Release()
	x.release(false)
	if !again {
		return false, x.Answer(a)
	}
	if again, keep = x.policy.AuthorizeScripts(undecided); again {
		x.stale, x.since = true, time.Now()
		x.Tries-- // no script has seen the request
	}
	return again, keep
}

// finishScriptInput sends another member's script the rest of a buffered body after its client has left,
// and drops its output meanwhile. An agent without fastcgi.Whole has already started the script. It BLOCKS.
func (u *upload) finishScriptInput() {
	x := u.x
	left := x.End == accesslog.EndClient || x.End == accesslog.EndClientTimeout
	if !left || x.stored == nil || x.instance.Target().Protocol != upstream.FastCGI || !x.instance.Target().Tunnel {
		return
	}
	for u.finished.Load() == 0 {
		select {
		case <-u.done:
			return
		default:
		}
		x.up.Discard(x.up.Buffered())
		x.up.Resume()
		x.up.ReadWithin(time.Now(), WatchAfter)
		if err := x.up.Fill(); err != nil && !notReady(err) {
			return
		}
	}
}
