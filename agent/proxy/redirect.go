package proxy

import (
	"bytes"
	"errors"
	"net/http"
	"net/netip"

	"github.com/rondel-project/rondel/agent/proxy/affinity"
	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/header"
	"github.com/rondel-project/rondel/agent/proxy/listener"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// mayRedirect reports whether redirect has to be called. It never blocks, and changes
// nothing that counts.
func (x *exchange) mayRedirect() bool {
	if x.rt.Mode != route.ModeRedirect || len(x.pool.targets.URLs) == 0 {
		return false
	}
	if _, token := affinity.CutToken(x.Request.Target); token != nil || !x.pool.targets.IsSelf(x.Request.Host) {
		return true
	}
	return x.remoteInstance() != nil
}

// redirect answers a request of a route that redirects clients to the member that has
// their instance, or returns false: the request is forwarded from here.
//
// A request to the balancer's name is redirected to the address of the member whose
// instance is chosen, with a token. A request with a token gets the cookie, and is
// redirected to the address without the token. So a client is redirected twice at most,
// and then not again for a while.
func (x *exchange) redirect() (answered, keep bool) {
	self := x.pool.targets.IsSelf(x.Request.Host)
	var token []byte
	for clean, t := affinity.CutToken(x.Request.Target); t != nil; clean, t = affinity.CutToken(clean) {
		if token == nil {
			token = t
		}
		x.setTarget(clean)
	}
	if token != nil && self { // at any other address a token is void, and applications do not get it
		base := x.pool.targets.URLs[x.pool.targets.Self]
		return true, x.redirectTo(append([]byte(base), x.Request.Target...), x.redeem(base, token))
	}
	var i *balance.Instance
	switch {
	case self:
		i = x.remoteInstance()
	case x.cannotFollow():
	default:
		i = x.choose.Admit()
		switch {
		case i == nil && x.choose.Full: // it waits in the queue here
		case i == nil:
			return true, x.AnswerNoInstance()
		case x.pool.targets.URLs[i.Member] == "":
			x.Chosen, i = i, nil
		default:
			i.Leave()
		}
	}
	if i == nil {
		return false, false
	}
	x.Target = i.Target()
	x.createSession(i)
	location := x.p.redirects.Location(&x.client, x.fingerprint(), x.pool.targets.URLs[i.Member], x.SessionID, i.Tag)
	return true, x.redirectTo(location, x.appendBinding(nil, nil, i))
}

// redirectTo redirects the client. It sends the same method and body again.
func (x *exchange) redirectTo(location, cookie []byte) (keep bool) {
	return x.Answer(header.Answer{
		Status: http.StatusTemporaryRedirect, Text: "the answer is at another address", Location: location, Cookie: cookie,
	})
}

// setTarget changes the request's target to a part of the present one.
func (x *exchange) setTarget(target []byte) {
	q := x.Request
	x.Rewritten, _ = affinity.CutToken(x.Rewritten)
	q.Target, q.Path, q.Query = target, target, nil
	if i := bytes.IndexByte(target, '?'); i >= 0 {
		q.Path, q.Query = target[:i], target[i+1:]
	}
}

// remoteInstance returns the instance at another member to which a client is redirected
// that came to this member's own address, or nil. A client without a session stays.
func (x *exchange) remoteInstance() *balance.Instance {
	targets := &x.pool.targets
	if x.client.State != affinity.ValidID {
		x.choose.Home = x.pool.ByMember[targets.Self]
		return nil
	}
	if x.cannotFollow() {
		return nil
	}
	i := x.choose.Next()
	x.choose.Reset()
	if i == nil || i.Member == targets.Self || targets.URLs[i.Member] == "" || x.p.redirects.HasArrived(&x.client) {
		return nil
	}
	return i
}

// cannotFollow reports whether a redirect would fail: clients do not follow one with an
// upgrade, OPTIONS * has no address, and an id that cannot be verified cannot be in a
// token. Nor can an id that the browser holds back: a token for a new one would replace it.
func (x *exchange) cannotFollow() bool {
	return x.UpgradePasses() || x.Request.Target[0] == '*' || x.client.State == affinity.UnverifiedID || x.client.MayHoldBack()
}

// fingerprint returns that of the client. The address of a trusted proxy is not the
// client's.
func (x *exchange) fingerprint() affinity.Fingerprint {
	network := x.Origin.Network()
	if listener.Within(network, x.snap.cfg.TrustedProxies) {
		network = netip.Addr{}
	}
	return affinity.FingerprintOf(x.Request, network)
}

// redeem returns the Set-Cookie line that a token is good for. The client does not learn
// why a token is refused.
func (x *exchange) redeem(base string, token []byte) []byte {
	if !x.client.HasSessions() {
		return nil
	}
	f := x.fingerprint()
	claims, err := x.p.redirects.Redeem(&x.client, f, base, token)
	replaces := false
	if err == nil {
		replaces, err = x.p.redirects.Replaces(&x.client, &claims)
	}
	switch {
	case errors.Is(err, affinity.ErrOtherClient) && claims.Browser == f.Browser && x.p.hidden.Allow():
		x.p.log.Warn("a client lost its session on a redirect, since its address has changed; if a balancer hides addresses, let it send PROXY protocol headers or name it in proxy.trusted_proxies",
			"route", x.rt.Name, "before", claims.Network, "now", x.Origin.Network())
	case err != nil:
		x.p.log.Debug("redirect token refused", "route", x.rt.Name, "error", err)
	case replaces:
		return x.appendCookie(nil, claims.ID, claims.Tag)
	}
	return nil
}
