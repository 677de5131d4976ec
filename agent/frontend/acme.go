package frontend

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"errors"
	"sync"

	"github.com/rondel-project/rondel/agent/auth/acme"
	"github.com/rondel-project/rondel/agent/auth/secret"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/mesh/rpc"
	"github.com/rondel-project/rondel/agent/mesh/wire"
)

// acmePeers implements acme.Peers. Private keys are never sent if the secret is publicly
// known: then each agent orders for itself.
type acmePeers struct {
	self      member.ID
	transport *wire.Transport
	members   Members
	sessions  Sessions
	keyring   *secret.Keyring
}

// seal returns the cipher for private keys that are sent between agents.
func seal(s secret.Secret) cipher.AEAD {
	block, err := aes.NewCipher(s.Key("certificates between agents", 32))
	if err != nil {
		panic(err) // only for keys of another length
	}
	aead, err := cipher.NewGCM(block)
	if err != nil {
		panic(err) // only for ciphers of another kind
	}
	return aead
}

// challengeQuery asks for the response that the authority expects.
type challengeQuery struct {
	Kind acme.Kind
	Name string
}

// challengeResponse is the response that the authority expects.
type challengeResponse struct {
	Kind     acme.Kind
	Name     string
	Response []byte
}

func (o *acmePeers) handle(current func() *acme.Manager) {
	rpc.Handle(o.transport, rpc.ChallengeResponse, func(_ context.Context, _ wire.Hello, q challengeQuery) ([]byte, error) {
		response, _ := current().Response(q.Kind, q.Name)
		return response, nil
	})
	rpc.Handle(o.transport, rpc.AnnounceChallenge, func(_ context.Context, _ wire.Hello, a challengeResponse) ([]byte, error) {
		current().Receive(a.Kind, a.Name, a.Response)
		return nil, nil
	})
	rpc.Handle(o.transport, rpc.Certificates, func(_ context.Context, _ wire.Hello, host string) ([]byte, error) {
		text := current().Bundle(host)
		if text == nil || o.insecure() {
			return nil, nil
		}
		aead := seal(o.keyring.Get()[0])
		nonce := make([]byte, aead.NonceSize())
		rand.Read(nonce)
		return aead.Seal(nonce, nonce, text, []byte(host)), nil
	})
}

// Response implements acme.Peers.
func (o *acmePeers) Response(ctx context.Context, kind acme.Kind, name string) ([]byte, bool) {
	for response := range o.ask(ctx, rpc.ChallengeResponse, challengeQuery{kind, name}) {
		return response, true
	}
	return nil, false
}

// Send implements acme.Peers. Agents that it cannot reach ask later.
func (o *acmePeers) Send(ctx context.Context, kind acme.Kind, name string, response []byte) {
	for range o.ask(ctx, rpc.AnnounceChallenge, challengeResponse{kind, name, response}) {
	}
}

// Bundles implements acme.Peers.
func (o *acmePeers) Bundles(ctx context.Context, host string) (out [][]byte) {
	for sealed := range o.ask(ctx, rpc.Certificates, host) {
		if text, err := o.open(sealed, host); err == nil {
			out = append(out, text)
		}
	}
	return out
}

func (o *acmePeers) open(sealed []byte, host string) ([]byte, error) {
	for _, s := range o.keyring.Get() {
		aead := seal(s)
		n := aead.NonceSize()
		if len(sealed) < n {
			break
		}
		if text, err := aead.Open(nil, sealed[:n], sealed[n:], []byte(host)); err == nil {
			return text, nil
		}
	}
	return nil, errors.New("sealed with another secret")
}

// IsOrderer implements acme.Peers: the agent with the lowest id among those with a proxy
// orders, once the table names it.
func (o *acmePeers) IsOrderer() bool {
	if o.sessions.View().Self.Num == 0 {
		return false
	}
	if o.insecure() {
		return true
	}
	for _, m := range o.members.Others() {
		if m.ProxyPort != 0 && m.ID < o.self {
			return false
		}
	}
	return true
}

// insecure reports whether the secret is publicly known.
func (o *acmePeers) insecure() bool { return o.keyring.Get()[0] == secret.Known() }

// ask asks all other agents at once, and yields their responses that are not empty. It returns
// when all have responded, or ctx has ended.
func (o *acmePeers) ask(ctx context.Context, method byte, question any) func(yield func([]byte) bool) {
	return func(yield func([]byte) bool) {
		ctx, cancel := context.WithCancel(ctx)
		var asking sync.WaitGroup
		defer asking.Wait()
		defer cancel()
		list := o.members.Others()
		responses := make(chan []byte, len(list))
		for _, m := range list {
			asking.Go(func() {
				response, err := rpc.Ask[[]byte](ctx, o.transport, m.RPC().String(), method, question)
				if err != nil {
					response = nil // it may come later
				}
				responses <- response
			})
		}
		for range list {
			if response := <-responses; len(response) > 0 && !yield(response) {
				return
			}
		}
	}
}
