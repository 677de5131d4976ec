package redis

import (
	"bytes"
	"strings"

	"github.com/rondel-project/rondel/agent/redis/command"
	"github.com/rondel-project/rondel/agent/redis/merge/history"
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
	c.refuseAll(text + rejected.Hint(asSent(args)...))
}

func rejectSub(c *Conn, args [][]byte) { c.reject(args, rejected.Unsupported, unknownSub(args)) }

// rejectUnlisted rejects a subcommand that is not in the table subcommands.
func (c *Conn) rejectUnlisted(args [][]byte) {
	switch name, sub := lower(args[0]), lower(args[1]); {
	case name == "client" && (sub == "kill" || sub == "pause" || sub == "reply"):
		c.reject(args, rejected.Unsupported, "ERR CLIENT "+strings.ToUpper(sub)+" is not supported")
	case name == "client": // clients try out the newest ones when they connect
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
		c.reject(args, rejected.TooLarge, text)
	case command.FromClient(args[0]) != nil, command.Compounds[lower(args[0])] != nil: // the number of arguments is wrong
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
		switch text := string(reply[1:]); {
		case isScript(args) && p.s.rejected.AddFromScript(asSent(args), text):
		case strings.HasPrefix(text, "CROSSSLOT") && isClusterProbe(args):
		case strings.HasPrefix(text, command.ErrOtherSlot.Error()), strings.HasPrefix(text, command.ErrSharded.Error()):
			p.s.rejected.Add(asSent(args), rejected.SeveralSlots)
		case strings.HasPrefix(text, command.ErrTooManyKeys.Error()):
			p.s.rejected.Add(asSent(args), rejected.TooManyKeys)
		case strings.Contains(text, "not supported") && isScript(args):
			p.s.rejected.Add(asSent(args), rejected.UnsupportedScript)
		case strings.Contains(text, "not supported"):
			p.s.rejected.Add(asSent(args), rejected.Unsupported)
		case strings.HasPrefix(text, script.ErrLimit.Error()), strings.HasPrefix(text, "TRYAGAIN"):
			p.s.rejected.Add(asSent(args), rejected.TooCostly)
		case command.IsTooLarge(text):
			p.s.rejected.Add(asSent(args), rejected.TooLarge)
		}
	}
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
