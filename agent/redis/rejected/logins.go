package rejected

import (
	"fmt"
	"maps"
	"time"
)

// The reasons for which a client cannot log in. They follow the client's address in a sentence.
const (
	NoPassword       Reason = "sent no password. Give it the agents' password or a token, as in redis://:PASSWORD@HOST:PORT"
	WrongPassword    Reason = "sent a wrong password. Give it the agents' password, or a valid token with the role service"
	NeedlessPassword Reason = "sent a password, but the agent has none. Remove it from the client, or set redis.password"
)

// login is what similar failed logins have in common.
type login struct {
	from   string
	reason Reason
}

// attempts are the failed logins of one kind.
type attempts struct {
	count uint64
	last  time.Time
}

// loginsExpire is how long a client is remembered after its last attempt. Pods come and go with new addresses.
const loginsExpire = time.Hour

// AddLogin counts a client that has not logged in, by its address without the port. It reports whether that is news.
// Beyond maxKinds, addresses count as one.
func (c *Counter) AddLogin(from string, why Reason) (isFirst bool) {
	l := login{from, why}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.logins[l].count == 0 {
		maps.DeleteFunc(c.logins, func(_ login, a attempts) bool { return time.Since(a.last) > loginsExpire })
		if len(c.logins) >= maxKinds {
			l.from = many
		}
	}
	c.logins[l] = attempts{c.logins[l].count + 1, time.Now()}
	return c.logins[l].count == 1
}

// Logins returns how often logins have failed, by a description. It merges the addresses of a reason if they are many.
func (c *Counter) Logins() map[string]uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	counts, texts := map[login]uint64{}, map[string]uint64{}
	for l, a := range c.logins {
		counts[l] = a.count
	}
	for l, n := range merge(counts, maxPerReason, func(l login) login { return login{many, l.reason} }) {
		if l.from == many {
			l.from = "one of many addresses, which the log names,"
		}
		texts[fmt.Sprintf("A Redis client at %s %s", l.from, l.reason)] = n
	}
	return texts
}
