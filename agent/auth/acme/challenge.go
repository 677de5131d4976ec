package acme

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/mholt/acmez/v3"
	"github.com/mholt/acmez/v3/acme"
)

// Kind is the type of a challenge, by which the authority verifies a host name.
type Kind string

// HTTP01 is a response to a request at PathPrefix and a token. TLSALPN01 is a
// certificate for one handshake, which contains a hash.
const (
	HTTP01    Kind = "http-01"
	TLSALPN01 Kind = "tls-alpn-01"
)

// ordering is not a challenge: an agent has a response of this kind while it orders for a host.
const ordering Kind = "ordering"

// PathPrefix is the path, without the token, of the authority's HTTP requests.
const PathPrefix = "/.well-known/acme-challenge/"

// Protocol is the authority's protocol in ALPN for TLSALPN01.
const Protocol = acmez.ACMETLS1Protocol

const (
	maxToken    = 128      // bytes of a token or host name
	maxResponse = 16 << 10 // bytes of a response
	maxReceived = 1024     // responses from other agents
)

// maxPeerRequests is the number of simultaneous requests to other agents: any client can cause them.
const maxPeerRequests = 8

// responses are those to the current challenges.
type responses struct {
	mu       sync.Mutex // guards own and received
	own      map[challengeID][]byte
	received map[challengeID]peerResponse // from other agents with a running order

	requests chan struct{} // one entry for each request to other agents
}

type challengeID struct {
	kind Kind
	name string // the token, or the host
}

// peerResponse is a response from another agent.
type peerResponse struct {
	response []byte
	until    time.Time
}

// publish stores the response to a challenge until remove is called, and sends it to all
// other agents, since the authority may ask any of them. It blocks until they have responded.
func (m *Manager) publish(ctx context.Context, c acme.Challenge, host string) (remove func(), err error) {
	q := challengeID{Kind(c.Type), host}
	var response []byte
	switch q.kind {
	case HTTP01:
		q.name, response = c.Token, []byte(c.KeyAuthorization)
	case TLSALPN01:
		cert, err := acmez.TLSALPN01ChallengeCert(c)
		if err != nil {
			return nil, err
		}
		if response, err = encodePair(cert.Certificate, cert.PrivateKey); err != nil {
			return nil, err
		}
	}
	m.responses.add(q, response)
	if m.opt.Peers != nil {
		ctx, cancel := context.WithTimeout(ctx, peerTimeout)
		defer cancel()
		m.opt.Peers.Send(ctx, q.kind, q.name, response)
	}
	return func() { m.responses.remove(q) }, nil
}

func (p *responses) add(q challengeID, response []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.own[q] = response
}

func (p *responses) remove(q challengeID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.own, q)
}

// Response returns the response of this agent's own order, for another agent.
func (m *Manager) Response(kind Kind, name string) ([]byte, bool) {
	p := &m.responses
	p.mu.Lock()
	defer p.mu.Unlock()
	response, ok := p.own[challengeID{kind, name}]
	return response, ok
}

// Receive stores a response from another agent while that agent's order may last. It
// reports whether there was room.
func (m *Manager) Receive(kind Kind, name string, response []byte) bool {
	if len(response) == 0 || len(response) > maxResponse || !isValidName(name) {
		return false
	}
	p, now := &m.responses, time.Now()
	q := challengeID{kind, name}
	p.mu.Lock()
	defer p.mu.Unlock()
	maps.DeleteFunc(p.received, func(_ challengeID, t peerResponse) bool { return now.After(t.until) })
	if _, there := p.received[q]; !there && len(p.received) >= maxReceived {
		return false
	}
	p.received[q] = peerResponse{bytes.Clone(response), now.Add(orderTimeout)}
	return true
}

// stored returns a response that this agent has in memory.
func (m *Manager) stored(kind Kind, name string) ([]byte, bool) {
	if response, ok := m.Response(kind, name); ok {
		return response, ok
	}
	p := &m.responses
	p.mu.Lock()
	defer p.mu.Unlock()
	t, ok := p.received[challengeID{kind, name}]
	if !ok || time.Now().After(t.until) {
		return nil, false
	}
	return t.response, true
}

// Expects reports whether another agent has announced an HTTP challenge. It may be for a name that this agent's
// configuration does not have yet.
func (m *Manager) Expects(token string) bool {
	_, announced := m.stored(HTTP01, token)
	return announced
}

// Respond returns the response to an HTTP request with a token. It may wait for other
// agents.
func (m *Manager) Respond(ctx context.Context, token string) (string, bool) {
	response, ok := m.lookUp(ctx, HTTP01, token)
	return string(response), ok
}

// Certificate returns the certificate for a client that offers Protocol. It may wait for
// other agents.
func (m *Manager) Certificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	name := strings.ToLower(hello.ServerName)
	if _, announced := m.stored(TLSALPN01, name); !announced && !m.Covers(name) {
		return nil, fmt.Errorf("no certificate is requested for %q", name)
	}
	text, ok := m.lookUp(hello.Context(), TLSALPN01, name)
	if !ok {
		return nil, fmt.Errorf("there is no challenge for %q now", name)
	}
	cert, err := tls.X509KeyPair(text, text)
	return &cert, err
}

// lookUp returns a response from memory, where it usually is before the authority asks.
// Otherwise it asks the other agents, in case this one did not receive the response. Any
// client can cause that, so the number of such requests is limited; responses in memory
// are not affected.
func (m *Manager) lookUp(ctx context.Context, kind Kind, name string) ([]byte, bool) {
	if response, ok := m.stored(kind, name); ok || m.opt.Peers == nil || !isValidName(name) {
		return response, ok
	}
	p := &m.responses
	select {
	case p.requests <- struct{}{}:
	default:
		return nil, false
	}
	defer func() { <-p.requests }()
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	return m.opt.Peers.Response(ctx, kind, name)
}

// isValidName reports whether a name can be a token or a host name.
func isValidName(name string) bool {
	return name != "" && len(name) <= maxToken && !strings.ContainsFunc(name, func(r rune) bool {
		return !(r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("-_.", r))
	})
}
