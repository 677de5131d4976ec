package rejected

import (
	"fmt"
	"maps"
	"sync"

	"github.com/hashicorp/go-hclog"
)

// Reason says why a command was rejected, and what to do about it.
type Reason string

// The reasons.
const (
	Unsupported Reason = "it is not supported. If a job queue sends it, give the queue a Redis of its own"
	SeveralKeys Reason = "its transaction cannot span several keys. If a job queue sends it, give the queue a Redis of its own"
	TooLarge    Reason = "it is too large. Store less at once, or raise session.max_size"
	TooCostly   Reason = "it exceeds the limits of a script or transaction. Do less at once"
	Setting     Reason = "clients cannot change this setting. Use the agent's configuration"
	Upgrading   Reason = "it came during an upgrade, and works once all agents are upgraded"
)

// Kind is what similar rejections have in common.
type Kind struct {
	Command string
	Prefix  string // of the key; empty if there is none
	Reason  Reason
}

// String describes the rejection in sentences.
func (k Kind) String() string {
	if k.Prefix != "" {
		return fmt.Sprintf("Rejected the Redis command %s on %q: %s", k.Command, k.Prefix, k.Reason)
	}
	return fmt.Sprintf("Rejected the Redis command %s: %s", k.Command, k.Reason)
}

// maxKinds bounds the kinds. Further ones are told apart only by their reason and the names that Redis knows.
const maxKinds = 100

// Counter counts rejections. It may be used from any goroutine.
type Counter struct {
	log hclog.Logger

	mu     sync.Mutex // guards counts
	counts map[Kind]uint64
}

// New returns a counter that logs the first rejection of each kind.
func New(log hclog.Logger) *Counter { return &Counter{log: log, counts: map[Kind]uint64{}} }

// Add counts a command, which has its name and arguments as the client has sent them, or none if it
// could not be read.
func (c *Counter) Add(args [][]byte, why Reason) {
	k := Kind{Command: unnamed, Reason: why}
	if len(args) > 0 {
		k.Command, k.Prefix = describe(args)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.counts[k] == 0 && len(c.counts) >= maxKinds {
		if k.Prefix = ""; !RedisKnows(k.Command) {
			k.Command = unnamed
		}
	}
	if c.counts[k]++; c.counts[k] == 1 {
		c.log.Warn("rejected a command of a Redis client", "command", k.Command, "key_prefix", k.Prefix, "reason", string(why))
	}
}

// Counts returns the number of rejections of each kind.
func (c *Counter) Counts() map[Kind]uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.counts)
}
