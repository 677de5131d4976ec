package redis

import (
	"bytes"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/redis/command"
	"github.com/rondel-project/rondel/agent/redis/glob"
	"github.com/rondel-project/rondel/agent/redis/merge/history"
	"github.com/rondel-project/rondel/agent/redis/pubsub"
	"github.com/rondel-project/rondel/agent/redis/rejected"
	"github.com/rondel-project/rondel/agent/redis/resp"
	"github.com/rondel-project/rondel/agent/redis/script"
	"github.com/rondel-project/rondel/agent/store/session"
)

// reject refuses a command that Redis would run, and reports that to the operators.
func (c *Conn) reject(args [][]byte, why rejected.Reason, text string) {
	c.s.rejected.Add(asSent(args), why)
	// phpredis ignores ERR while it queues, and after EXEC's error it waits for more replies until its
	// timeout. Other codes raise an exception at once.
	if rest, ok := strings.CutPrefix(text, "ERR "); ok && c.transaction != nil {
		text = "EXECABORT " + rest
	}
	c.refuseAll(rejected.WithHint(text, asSent(args)...))
}

func rejectSub(c *Conn, args [][]byte) { c.reject(args, rejected.Unsupported, unknownSub(args)) }

// rejectUnlisted rejects a subcommand that is not in the table subcommands.
func (c *Conn) rejectUnlisted(args [][]byte) {
	switch name, sub := lower(args[0]), lower(args[1]); {
	case name == "client" && (sub == "kill" || sub == "pause" || sub == "reply"):
		c.reject(args, rejected.Unsupported, "ERR CLIENT "+strings.ToUpper(sub)+" is not supported")
	case name == "client" && !slices.Contains([]string{"getredir", "trackinginfo", "unblock", "unpause"}, sub):
		// Redis 7 lacks it too. Clients try out the newest ones when they connect.
		c.refuse(unknownSub(args))
	case name == "cluster" && !c.s.o.Cluster:
		c.refuse(noCluster)
	case name == "config" && sub == "rewrite":
		c.reject(args, rejected.Setting, "ERR The server is running without a config file")
	default:
		rejectSub(c, args)
	}
}

// refuseAll refuses a command, and the transaction that it belongs to.
func (c *Conn) refuseAll(text string) {
	if c.transaction != nil {
		c.transaction.refuse()
	}
	c.refuse(text)
}

// refuseInvalid refuses a command that has not passed check.
func (c *Conn) refuseInvalid(args [][]byte) {
	switch text := c.check(args); {
	case text == longKey:
		c.reject(args, rejected.TooLong, text)
	case command.FromClient(args[0]) != nil, command.Compounds[lower(args[0])] != nil: // the number of arguments is wrong
		c.refuseAll(text)
	case lower(args[0]) == "pfcount" && len(args) == 2:
		// Monitors try it on each string that they watch. An application that counts also sends PFADD, which is reported.
		c.refuseAll(text)
	case rejected.RedisKnows(lower(args[0])):
		c.reject(args, rejected.Unsupported, text)
	default: // of a module or a newer version; the reply is that of Redis 7
		c.s.rejected.Add(args, rejected.Unsupported)
		c.refuseAll(text)
	}
}

// reportRejections reports the commands of a part that were rejected when they ran.
func (p *part) reportRejections() {
	if p.resp.Status == session.TooLarge || p.resp.Code == "key_too_long" {
		p.s.rejected.Add(asSent(p.args), rejected.TooLarge)
	}
	replies := p.resp.Value
	for i, args := range p.req.Commands {
		reply := replies
		if i < len(p.req.Commands)-1 {
			reply, replies = resp.Cut(replies)
		}
		if len(reply) == 0 || reply[0] != '-' {
			if len(reply) > 0 && rejected.IsQueueKey(args[1]) && addsJobs(args) {
				p.s.rejected.AddJob(args[1])
			}
			continue
		}
		p.s.reportError(args, string(reply[1:]))
	}
}

// limitErrors has the beginnings of the errors for commands that Redis would run. A key's owner reports only the
// text.
var limitErrors = []struct {
	prefix string
	why    rejected.Reason
}{
	{command.ErrOtherSlot.Error(), rejected.SeveralSlots},
	{command.ErrSharded.Error(), rejected.ListsKeys},
	{command.ErrExternalStore.Error(), rejected.ExternalStore},
	{command.ErrTooManyKeys.Error(), rejected.TooManyKeys},
	{command.ErrLongKey.Error(), rejected.TooLong},
	{command.OtherDatabase, rejected.OtherDatabase},
	{command.LargeReply, rejected.LargeReply},
	{command.ManyRepeats, rejected.LargeReply},
	{script.ErrTooLong.Error(), rejected.TooLong},
	{script.ErrLimit.Error(), rejected.TooCostly},
	{"TRYAGAIN", rejected.TooCostly},
	{"ERR " + glob.ErrCostly.Error(), rejected.CostlyPattern},
	{"ERR " + pubsub.ErrTooMany.Error(), rejected.LargeReply},
}

// reportError reports a command that has failed when it ran, unless its error is one that Redis has too.
func (s *Server) reportError(args [][]byte, text string) {
	if isScript(args) && s.rejected.AddFromScript(asSent(args), text) || strings.HasPrefix(text, "CROSSSLOT") && isClusterProbe(args) {
		return
	}
	for _, e := range limitErrors {
		if strings.HasPrefix(text, e.prefix) {
			s.rejected.Add(asSent(args), e.why)
			return
		}
	}
	switch {
	case command.IsTooLarge(text):
		s.rejected.Add(asSent(args), rejected.TooLarge)
	case strings.Contains(text, "not supported") && isScript(args):
		s.rejected.Add(asSent(args), rejected.UnsupportedScript)
	}
}

// replyFailure is replyError for a command that may have met a limit.
func (s *Server) replyFailure(args [][]byte, text string) func([]byte) []byte {
	s.reportError(args, text)
	return replyError(text)
}

func isScript(args [][]byte) bool { return bytes.HasPrefix(args[0], []byte("script|eval")) }

// isClusterProbe reports whether a command is the script with which Redisson finds out whether its keys need hash tags.
func isClusterProbe(args [][]byte) bool {
	return len(args) == 6 && string(args[4]) == "test1" && string(args[5]) == "test2"
}

// addsJobs reports whether a command may put a job into its key.
func addsJobs(args [][]byte) bool {
	cmd := command.Lookup(args[0])
	return cmd.Writes && effectOf(cmd, args) == history.Edits && !strings.HasSuffix(cmd.Name, "_ro")
}

// asSent undoes command.Resolve for the name and the key of a script.
func asSent(args [][]byte) [][]byte {
	if len(args) > 1 {
		if sent := command.Eval(args).Compound(); sent != nil {
			return sent
		}
		if name, ok := bytes.CutPrefix(args[0], []byte("script|")); ok {
			return [][]byte{name, nil, nil, args[1]}
		}
	}
	return args
}
