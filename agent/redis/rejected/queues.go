package rejected

import (
	"bytes"
	"slices"
	"strings"
)

// queueCommands are unsupported commands that little else than a job queue sends.
var queueCommands = strings.Fields(`
	blmove blmpop blpop brpop brpoplpush bzmpop bzpopmax bzpopmin
	xack xadd xautoclaim xclaim xdel xgroup xinfo xlen xpending xrange xread xreadgroup xrevrange xsetid xtrim`)

// The default keys of job queues. Those of their locks and results are not here, since these work. Neither are plain
// words such as "celery" and "queues", which any application may use.
var (
	queueKeys     = []string{"unacked_index", "queue:default"} // Celery; Sidekiq
	queuePrefixes = []string{"_kombu.binding.", "arq:queue", "asynq:", "dramatiq:", "huey.redis.", "resque:queue", "rq:job:", "rq:queue"}
)

// IsQueueKey reports whether a key looks like one of a well-known job queue. Such a queue accepts jobs, and its
// workers then fail.
func IsQueueKey(key []byte) bool {
	hasPrefix := func(p string) bool { return len(key) >= len(p) && string(key[:len(p)]) == p }
	return slices.ContainsFunc(queuePrefixes, hasPrefix) || slices.Contains(queueKeys, string(key)) ||
		hasPrefix("bull:") && bytes.Count(key, []byte(":")) > 1 || // BullMQ, with the queue's name
		bytes.HasSuffix(key, []byte("queues:default")) // Laravel, after the application's prefix
}

// isOfQueue reports whether a command, as the client has sent it, seems to come from a job queue.
func isOfQueue(args [][]byte) bool {
	if len(args) == 0 {
		return false
	}
	name := strings.ToLower(string(args[0][:min(len(args[0]), 16)]))
	key := keyIndex(strings.ToUpper(name), args)
	return slices.Contains(queueCommands, name) || key > 0 && IsQueueKey(args[key])
}

// QueueHint ends the errors that a job queue gets.
const QueueHint = "; a job queue needs its own Redis"

// Hint returns what to append to the error for a command, if there is anything.
func Hint(args ...[]byte) string {
	if isOfQueue(args) {
		return QueueHint
	}
	return ""
}
