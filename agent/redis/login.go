package redis

import (
	"errors"
	"time"

	"github.com/rondel-project/rondel/agent/auth/token"
)

// A client that has to give a password can send only small commands before.
const (
	maxArgsBefore = 10
	maxSizeBefore = 16 << 10
)

func (c *Conn) isAuthenticated() bool { return c.releaseToken != nil || !c.needsPassword }

func runAuth(c *Conn, args [][]byte) {
	if len(args) > 3 {
		c.refuse("ERR syntax error")
	} else if c.login(args[len(args)-1]) {
		c.ok()
	}
}

// login checks a password. The name of the user does not matter. The connection ends with the token,
// also where it needs none.
func (c *Conn) login(password []byte) bool {
	hint := ""
	if !c.needsPassword {
		hint = "; on this address none is needed"
	}
	gate := c.s.o.Gate
	t, err := gate.Verify(string(password))
	switch {
	case errors.Is(err, token.ErrRevoked):
		c.refuse("WRONGPASS " + err.Error())
	case err != nil:
		c.refuse("WRONGPASS the password must be a token with the role service (rondel token create -role=service)" + hint + ": " + err.Error())
	case t.Role < token.Service:
		c.refuse("WRONGPASS the token's role is " + t.Role.String() + ", and Redis clients need service")
	default:
		c.logout()
		c.releaseToken = gate.Hold(func() bool { return gate.IsValid(t) }, c.expel)
		c.s.mu.Lock()
		c.s.removeStranger(c)
		c.s.mu.Unlock()
		if c.nc != nil {
			_ = c.nc.SetWriteDeadline(time.Time{}) // fails on a closed connection
		}
		return true
	}
	return false
}

// logout forgets the client's token, if it has given one.
func (c *Conn) logout() {
	if c.releaseToken != nil {
		c.releaseToken()
		c.releaseToken, c.loginBy = nil, time.Now().Add(loginTime)
	}
}

// expel closes the connection of a token that has ended. Any goroutine may call it.
func (c *Conn) expel() {
	c.late.Store(true)
	if c.nc != nil {
		_ = c.nc.Close() // ends a write that waits; the connection may be closed already
	}
	c.wake()
}
