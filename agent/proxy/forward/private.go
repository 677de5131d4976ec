package forward

import (
	"bytes"
	"net/http"

	"github.com/cespare/xxhash/v2"

	"github.com/rondel-project/rondel/agent/proxy/upstream"
)

// NTLM and Negotiate authenticate a connection: the instance takes every later request on it for the
// same user's. From the first such header on, a client connection has private connections to that
// instance, which close with it. Goroutines carry them, since an event loop shares its connections.

// needsPrivate reports whether the request must not use a shared connection to t.
func (x *Exchange) needsPrivate(t *upstream.Target) bool {
	return x.Request.ConnectionAuth || x.c.Peer.IsPinned(t)
}

// Pinned returns the instance of the route's service at which the client connection last
// authenticated, or nil.
func (x *Exchange) Pinned() *upstream.Target { return x.c.Peer.Pinned(x.Route.Service) }

// choosePool sets the pool that the try's connection comes from and returns to.
func (x *Exchange) choosePool(t *upstream.Target, private bool) {
	client := &x.c.Peer.Client
	pools := t.Pools(client)
	if x.private = private; private {
		pools = t.Pin(client)
	}
	if x.pool = pools.Requests; pools.Upgrades != nil && x.UpgradePasses() {
		x.pool = pools.Upgrades
	}
}

// keepChallenged makes a shared connection private if the instance has asked for a login on it. An
// HTTP/2 connection has other clients' streams and stays shared: it never carries the credentials.
func (x *Exchange) keepChallenged() {
	if x.Response.ConnectionAuth && x.Response.Status >= 200 && !x.instance.Target().Multiplexed() {
		x.choosePool(x.instance.Target(), true)
	}
}

// login identifies the login that the request is a step of, or returns 0. The streams of one client
// connection may log in at the same time. Each repeats its request, and has to answer the challenge on
// the connection that brought it.
func (x *Exchange) login() uint64 {
	if !x.Request.ConnectionAuth || x.c.Parent == nil {
		return 0
	}
	return xxhash.Sum64(x.Request.Target) | 1
}

// unfinishedLogin is login if the response asks for another step.
func (x *Exchange) unfinishedLogin() uint64 {
	if s := x.Response.Status; s != http.StatusUnauthorized && s != http.StatusProxyAuthRequired {
		return 0
	}
	return x.login()
}

// releaseAndSend returns a private connection to its pool before it sends the end of the response.
// The client's next request comes on another stream, and must find the connection there.
func (x *Exchange) releaseAndSend(last []byte) Progress {
	last = bytes.Clone(last) // it may lie in the connection's buffer
	x.complete()
	x.status = x.Response.Status
	if _, err := x.c.In.Write(last); err != nil {
		x.lostClient(err)
		x.flow.keep = false
	}
	return Ended
}
