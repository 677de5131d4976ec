package frontend

import (
	"crypto/hkdf"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/auth/secret"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
)

// tableFeed is what the proxy was given of the table.
type tableFeed struct {
	tagKey   []byte
	position int
	keys     []ring.Key
}

// feedTable gives the proxy its keys and this agent's position in the ring.
func (f *Frontend) feedTable(fed *tableFeed, t *ring.Table) {
	if len(t.Keys) > 0 && !slices.Equal(t.Keys, fed.keys) {
		f.setKeys(fed, t.Keys)
	}
	if m := t.ByID(f.self); m != nil {
		if at := t.Position(m.Num); at >= 0 && at != fed.position {
			fed.position = at
			f.proxy.SetPosition(at)
		}
	}
}

// setKeys derives the proxy's keys from those of the table. Tags are signed with the
// first key, so that they stay valid when keys are rotated. Redirect tokens are sealed
// with the newest, and accepted with any.
func (f *Frontend) setKeys(fed *tableFeed, keys []ring.Key) {
	tag, err := hkdf.Key(sha256.New, keys[0].Secret[:], nil, "rondel cookie tag", 32)
	if err == nil && !slices.Equal(tag, fed.tagKey) {
		fed.tagKey = tag
		f.proxy.SetTagKey(tag)
	}
	var secrets [][]byte
	for _, k := range slices.Backward(keys) {
		secret, err := hkdf.Key(sha256.New, k.Secret[:], nil, "rondel redirect token", 32)
		if err != nil {
			f.log.Error("the keys of redirect tokens cannot be derived", "error", err)
			return
		}
		secrets = append(secrets, secret)
	}
	if err := f.proxy.SetTokenKeys(secrets); err != nil {
		f.log.Error("the proxy refuses the keys of redirect tokens", "error", err)
		return
	}
	if err := f.tickets.setKeys(keys, time.Now()); err != nil {
		f.log.Error("clients cannot resume TLS sessions at other agents", "error", err)
		return
	}
	fed.keys = slices.Clone(keys)
}

// resetKey derives a member's key for resets of HTTP/3 connections. With a common key, others
// could have one member reset the connections of another (RFC 9000, section 21.11).
func resetKey(s secret.Secret, self member.ID) (key [32]byte) {
	copy(key[:], s.Key(fmt.Sprint("resets of HTTP/3 connections of ", self), len(key)))
	return key
}
