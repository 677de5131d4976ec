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
func (c *Client) needsPrivate(t *upstream.Target) bool {
	return c.Request.ConnectionAuth || c.Peer.IsPinned(t)
}

// choosePool sets the pool that the try's connection comes from and returns to.
func (t *try) choosePool(c *Client, at *upstream.Target, upgrade bool) {
	pools := at.Pools(&c.Peer.Client)
	if t.private = c.needsPrivate(at); t.private {
		pools = at.Pin(&c.Peer.Client)
	}
	if t.pool = pools.Requests; pools.Upgrades != nil && upgrade {
		t.pool = pools.Upgrades
	}
}

// keepChallenged makes a shared connection private, since the instance has asked for a login on it. An
// HTTP/2 connection has other clients' streams and stays shared: it never carries the credentials.
func (t *try) keepChallenged(c *Client) {
	if at := t.instance.Target(); !at.Multiplexed() {
		t.private, t.pool = true, at.Pin(&c.Peer.Client).Requests
	}
}

// login identifies the login that the request is a step of, or returns 0. The streams of one client
// connection may log in at the same time. Each repeats its request, and has to answer the challenge on
// the connection that brought it.
func (c *Client) login() uint64 {
	if !c.Request.ConnectionAuth || c.Parent == nil {
		return 0
	}
	return xxhash.Sum64(c.Request.Target) | 1
}

// unfinishedLogin is login if the response asks for another step.
func (c *Client) unfinishedLogin(status int) uint64 {
	if status != http.StatusUnauthorized && status != http.StatusProxyAuthRequired {
		return 0
	}
	return c.login()
}

// releaseAndSend returns a private connection to its pool before it sends the end of the response.
// The client's next request comes on another stream, and must find the connection there.
func releaseAndSend(x *Exchange, last []byte) Progress {
	last = bytes.Clone(last) // it may lie in the connection's buffer
	x.Step(nil)              // ends the try
	x.status = x.Response.Status
	if err := x.flow.write(x.c.In, last); err != nil {
		x.lostClient(err)
		x.flow.keep = false
	}
	return Ended
}
