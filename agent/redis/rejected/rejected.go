package rejected

import (
	"fmt"
	"maps"
	"strings"
	"sync"

	"github.com/hashicorp/go-hclog"
)

// Reason says why a command was rejected, and what to do about it.
type Reason string

// The reasons.
const (
	Unsupported  Reason = "it is not supported"
	SeveralKeys  Reason = "its transaction cannot span several keys"
	SeveralSlots Reason = "its script uses keys of several slots. Give them one hash tag, or add their database to redis.unsharded"
	KeysApart    Reason = "its keys are in several slots. Give them one hash tag, or add their database to redis.unsharded"
	TooLarge     Reason = "it is too large. Store less at once, or raise session.max_size if it is set"
	TooCostly    Reason = "it exceeds the limits of a script or transaction. Do less at once"
	TooManyKeys  Reason = "it uses more than 50,000 keys. Do less at once"
	Setting      Reason = "clients cannot change this setting. Use the agent's configuration"

	NoDatabase    Reason = "there are only the databases 0 to 15. A client that ignores the error stays in its previous database"
	OtherDatabase Reason = "keys cannot be copied to another database, and a script cannot name one"
	ExternalStore Reason = "it uses several keys, and a file or SQL store cannot commit several at once"
	ListsKeys     Reason = "its script lists keys. Add their database to redis.unsharded"
	TooLong       Reason = "it is too large. The client's error names the limit"
	LargeReply    Reason = "its reply is too large. Read less at once"
	CostlyPattern Reason = "its pattern takes too long to match. Use a simpler one"
	OnlyOptIn     Reason = "it works only with OPTIN"

	// Blocking replaces Unsupported for blocking reads and streams. Their names do not show what they are used for.
	Blocking Reason = "it is not supported. The code that sends it, such as a job queue or a lock that waits, needs a Redis of its own"

	// UnsupportedScript is for a script that fails for another reason than a command or library that AddFromScript names.
	UnsupportedScript Reason = "its script does something that is not supported. The client's error says what"

	// jobs is for writes that were accepted.
	jobs Reason = "a partition can lose jobs, and workers can only poll for them. Give the queue a Redis of its own"
)

// Kind is what similar rejections have in common.
type Kind struct {
	Command string
	Prefix  string // of the key; empty if there is none
	Reason  Reason
}

// String describes the rejection in sentences.
func (k Kind) String() string {
	what := k.Command
	if !strings.HasSuffix(what, inScript) {
		what = "the Redis command " + what
	}
	switch {
	case k.Reason == jobs:
		return fmt.Sprintf("A job queue seems to keep its jobs in %q: %s", k.Prefix, k.Reason)
	case k.Command == many:
		return fmt.Sprintf("Rejected many Redis commands, which the log names. For each, %s", k.Reason)
	case k.Prefix == many:
		return fmt.Sprintf("Rejected %s on many keys: %s", what, k.Reason)
	case k.Prefix != "":
		return fmt.Sprintf("Rejected %s on %q: %s", what, k.Prefix, k.Reason)
	}
	return fmt.Sprintf("Rejected %s: %s", what, k.Reason)
}

// maxKinds bounds the kinds. Further ones are told apart only by their reason and the names that Redis knows.
const maxKinds = 100

// Counter counts rejections. It may be used from any goroutine.
type Counter struct {
	log hclog.Logger

	mu     sync.Mutex // guards the following
	counts map[Kind]uint64
	jobs   map[Kind]uint64 // the accepted writes of job queues
	logins map[login]attempts
}

// New returns a counter that logs the first rejection of each kind.
func New(log hclog.Logger) *Counter {
	return &Counter{log: log, counts: map[Kind]uint64{}, jobs: map[Kind]uint64{}, logins: map[login]attempts{}}
}

// Add counts a command, which has its name and arguments as the client has sent them, or none if it
// could not be read.
func (c *Counter) Add(args [][]byte, why Reason) {
	k := Kind{Command: unnamed, Reason: why}
	if len(args) > 0 {
		k.Command, k.Prefix = describe(args)
	}
	c.add(k)
}

func (c *Counter) add(k Kind) {
	if k.Reason == Unsupported && IsBlockingOrStream(strings.TrimSuffix(k.Command, inScript)) {
		k.Reason = Blocking
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.counts[k] == 0 && len(c.counts) >= maxKinds {
		if k.Prefix = ""; !RedisKnows(strings.TrimSuffix(k.Command, inScript)) {
			k.Command = unnamed
		}
	}
	if c.counts[k]++; c.counts[k] == 1 {
		c.log.Warn("rejected a command of a Redis client", "command", k.Command, "key_prefix", k.Prefix, "reason", string(k.Reason))
	}
}

// AddJob counts a write of a key for which IsQueueKey holds.
func (c *Counter) AddJob(key []byte) {
	k := Kind{Prefix: prefixOf(key), Reason: jobs}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.jobs[k] == 0 && len(c.jobs) == maxPerReason {
		return
	}
	if c.jobs[k]++; c.jobs[k] == 1 {
		c.log.Warn("a job queue seems to use the Redis port, and needs its own Redis", "key_prefix", k.Prefix, "reason", string(k.Reason))
	}
}

// Counts returns the number of rejections of each kind.
func (c *Counter) Counts() map[Kind]uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.counts)
}

// many stands for the commands or prefixes of kinds that Summary has merged.
const many = "(many)"

// How many kinds Summary lists one by one.
const (
	maxPerCommand = 3
	maxPerReason  = 6
)

// Summary is Counts for people: it merges the kinds of a command, and then those of a reason, if they are many. It
// also has the writes of job queues.
func (c *Counter) Summary() map[Kind]uint64 {
	counts := merge(c.Counts(), maxPerCommand, func(k Kind) Kind { return Kind{k.Command, many, k.Reason} })
	counts = merge(counts, maxPerReason, func(k Kind) Kind { return Kind{many, many, k.Reason} })
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.Copy(counts, c.jobs)
	return counts
}

// merge replaces the kinds of each group that has more than limit by the group.
func merge[K comparable](counts map[K]uint64, limit int, group func(K) K) map[K]uint64 {
	sizes, merged := map[K]int{}, map[K]uint64{}
	for k := range counts {
		sizes[group(k)]++
	}
	for k, n := range counts {
		if sizes[group(k)] > limit {
			k = group(k)
		}
		merged[k] += n
	}
	return merged
}
