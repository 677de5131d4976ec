package redis

import (
	"bytes"
	"context"
	"errors"
	"net/netip"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/auth/token"
	"github.com/rondel-project/rondel/agent/redis/password"
	"github.com/rondel-project/rondel/agent/redis/rejected"
)

// A client that has to give a password can send only small commands before.
const (
	maxArgsBefore = 10
	maxSizeBefore = 16 << 10
)

const (
	loginTime = 10 * time.Second // how long a client may take until it has given a password
	turnTime  = loginTime / 2    // how long its password may wait for the check
)

const tooManyGuesses = "ERR too many wrong passwords have come from this address, try again later"

// logins is what a connection knows about its passwords.
type logins struct {
	overTCP       bool
	needsPassword bool
	network       netip.Prefix // its address; with IPv6 the /64, since one machine may have all of that
	loginBy       time.Time    // in a goroutine, if the client needs a password
	loginTimer    *time.Timer  // the same in an event loop
	wasAsked      bool         // a command was refused for lack of a password
	sentPassword  bool
	wasWrong      bool
	awaitsTurn    bool             // the next command has a password that waits for its check
	verdict       password.Verdict // of that check
}

func (c *Conn) isAuthenticated() bool { return c.endLogin != nil || !c.needsPassword }

func runAuth(c *Conn, args [][]byte) {
	if len(args) > 3 {
		c.refuse("ERR syntax error")
	} else if c.login(args[len(args)-1]) {
		c.ok()
	}
}

// login checks a token or the operator's password. The name of the user does not matter. If it reports false, it has
// replied, or has set awaitsTurn: then the command runs again after the check.
func (c *Conn) login(text []byte) bool {
	hadTurn := c.awaitsTurn
	c.awaitsTurn, c.sentPassword = false, true
	gate := c.s.o.Gate
	t, err := gate.Verify(string(text))
	if err == nil && t.Role >= token.Service { // the connection ends with the token, also where it needs none
		c.logout()
		c.loggedIn(gate.Hold(func() bool { return gate.IsValid(t) }, c.expel))
		return true
	}
	verdict := password.Wrong
	switch {
	case hadTurn:
		verdict = c.verdict
	case c.s.password.IsSet(): // also after a login, since the password outlasts a token or an earlier password
		verdict = c.s.password.Try(c.network, text)
		if verdict == password.Unchecked && c.executing == nil { // a step of a transaction cannot run again
			c.awaitTurn(bytes.Clone(text))
			return false
		}
	}
	switch verdict {
	case password.Right:
		c.logout()
		c.loggedIn(func() {})
	case password.Wrong:
		c.wasWrong = true
		c.refuse("WRONGPASS " + c.whyWrong(t, err))
		c.s.wrongLogins.Log(c.s.log, hclog.Warn, c.network.String(), "a Redis client has sent a wrong password", "from", c.from)
		why := rejected.WrongPassword
		if !c.needsPassword && !c.s.password.IsSet() {
			why = rejected.NeedlessPassword
		}
		c.s.rejected.AddLogin(c.host(), why)
	case password.Unchecked:
		c.refuse(tooManyGuesses)
	}
	return verdict == password.Right
}

// askForPassword refuses a command of a client that has not logged in.
func (c *Conn) askForPassword(text string) {
	c.wasAsked = true
	c.refuse(text)
}

// reportMissingPassword names a client that was asked for a password and has sent none. It runs when the connection
// closes, because many clients try a command before they log in.
func (c *Conn) reportMissingPassword() {
	if c.wasAsked && !c.sentPassword && c.s.rejected.AddLogin(c.host(), rejected.NoPassword) {
		c.s.log.Warn("a Redis client has sent no password; give it the agents' password or a token", "from", c.host())
	}
}

// host returns the client's address without the port, which changes with each connection.
func (c *Conn) host() string {
	if at, err := netip.ParseAddrPort(c.from); err == nil {
		return at.Addr().Unmap().String()
	}
	return c.from
}

// awaitTurn has a goroutine check a password. Its call has no reply, and only makes the next command wait.
func (c *Conn) awaitTurn(text []byte) {
	c.awaitsTurn = true
	from, wasWrong := c.network, c.wasWrong
	c.later(func(ctx context.Context) func([]byte) []byte {
		ctx, cancel := context.WithTimeout(ctx, turnTime)
		defer cancel()
		verdict := c.s.password.Await(ctx, from, wasWrong, text)
		return func(out []byte) []byte {
			c.verdict = verdict
			return out
		}
	})
}

// whyWrong explains a text that is neither the password nor a sufficient token. It takes the results of Gate.Verify.
func (c *Conn) whyWrong(t token.Login, err error) string {
	hint := ""
	switch {
	case err == nil:
		return "the token's role is " + t.Role.String() + ", and Redis clients need service"
	case errors.Is(err, token.ErrRevoked):
		return err.Error()
	case c.s.password.IsSet() && !errors.Is(err, token.ErrExpired):
		return "invalid username-password pair or user is disabled." // clients compare Redis's text
	case !c.needsPassword:
		hint = "; on this address none is needed"
	}
	return "the password must be redis.password, if the agent has one, or a token with the role service (rondel token create -role=service)" + hint + ": " + err.Error()
}

// loggedIn lifts the limits of a client without a password. The logout calls end.
func (c *Conn) loggedIn(end func()) {
	c.endLogin = end
	c.stopLoginTimer()
	c.s.mu.Lock()
	c.s.removeStranger(c)
	c.s.mu.Unlock()
	if c.nc != nil {
		_ = c.nc.SetWriteDeadline(time.Time{}) // fails on a closed connection
	}
}

// logout forgets the client's login, if it has one.
func (c *Conn) logout() {
	if c.endLogin != nil {
		c.endLogin()
		c.endLogin = nil
	}
}

// expectLogin decides whether a new or reset connection needs a password, and gives it loginTime to send one.
func (c *Conn) expectLogin() {
	c.needsPassword = c.overTCP && (c.s.needsLogin.Load() || c.s.password.IsSet())
	switch {
	case !c.needsPassword:
	case c.loop == nil:
		c.loginBy = time.Now().Add(loginTime)
	default:
		c.loginTimer = time.AfterFunc(loginTime, c.expel)
	}
}

func (c *Conn) stopLoginTimer() {
	if c.loginTimer != nil {
		c.loginTimer.Stop()
		c.loginTimer = nil
	}
}

// expel closes a connection whose token has ended, or that has not logged in. Any goroutine may call it.
func (c *Conn) expel() {
	c.late.Store(true)
	if c.nc != nil {
		_ = c.nc.Close() // ends a write that waits; the connection may be closed already
	}
	c.wake()
}
