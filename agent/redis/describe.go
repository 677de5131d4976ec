package redis

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/redis/command"
	"github.com/rondel-project/rondel/agent/redis/resp"
	"github.com/rondel-project/rondel/agent/redis/topology"
	"github.com/rondel-project/rondel/agent/store/session"
)

// description tells clients where a command has its keys: some of those that know clusters send
// nothing without.
type description struct {
	arity             command.Arity
	flag              string // "readonly", "write", or "" for commands without keys
	first, last, step int    // places of the keys; a negative one counts from the end
	movable           bool   // An argument says how many further keys there are.
}

// describe describes all commands but scripts, by name.
func describe(local map[string]localCommand) map[string]description {
	all := map[string]description{}
	for name, o := range local {
		all[name] = description{arity: o.arity}
	}
	for name, k := range command.Compounds {
		d := description{k.Arity, "readonly", k.First, k.Last, k.Step, k.Count > 0}
		if k.Writes {
			d.flag = "write"
		}
		all[name] = d
	}
	for c := range command.All() {
		d := description{c.Arity, "readonly", 1, 1, 1, false}
		if c.Writes {
			d.flag = "write"
		}
		name, sub, _ := strings.Cut(c.Name, "|")
		if sub != "" {
			d.arity, d.first, d.last = -2, 2, 2
		}
		if s, ok := command.MultiKeys[name]; ok {
			d.arity, d.last, d.step = command.Arity(-1-s.Step), -1, s.Step
		}
		all[name] = d
	}
	return all
}

// runCommand is COMMAND with its subcommands.
func runCommand(c *Conn, args [][]byte) {
	all := localCommands.descriptions
	names := slices.Sorted(maps.Keys(all))
	sub := ""
	if len(args) > 1 {
		sub = lower(args[1])
	}
	switch {
	case sub == "info" && len(args) > 2:
		names = names[:0]
		for _, name := range args[2:] {
			names = append(names, lower(name))
		}
	case sub == "", sub == "info":
	case sub == "count" && len(args) == 2:
		c.number(int64(len(all)))
		return
	case sub == "list" && len(args) == 2:
		c.add(func(out []byte) []byte { return resp.AppendList(out, names) })
		return
	case sub == "docs": // tools work without
		c.add(func(out []byte) []byte { return resp.AppendMap(out, 0) })
		return
	default:
		rejectSub(c, args)
		return
	}
	c.add(func(out []byte) []byte {
		out = resp.AppendArray(out, len(names))
		for _, name := range names {
			if d, ok := all[name]; ok {
				out = d.append(out, name)
			} else {
				out = resp.AppendNull(out)
			}
		}
		return out
	})
}

func (d *description) append(out []byte, name string) []byte {
	out = resp.AppendInt(resp.AppendBulk(resp.AppendArray(out, 7), name), int64(d.arity))
	switch {
	case d.flag == "":
		out = resp.AppendSet(out, 0)
	case d.movable:
		out = resp.AppendStatus(resp.AppendStatus(resp.AppendSet(out, 2), d.flag), "movablekeys")
	default:
		out = resp.AppendStatus(resp.AppendSet(out, 1), d.flag)
	}
	for _, n := range []int{d.first, d.last, d.step} {
		out = resp.AppendInt(out, int64(n))
	}
	return resp.AppendSet(out, 0) // its categories for access control, which there are not here
}

// runCluster is CLUSTER with its subcommands.
func runCluster(c *Conn, args [][]byte) {
	name := lower(args[1])
	if name == "keyslot" && len(args) == 3 {
		c.number(int64(session.KeySlot(string(args[2]))))
		return
	}
	if !c.s.o.Cluster {
		c.refuse(noCluster)
		return
	}
	t := topology.New(c.s.o.Sessions.View().Table, c.s.o.Nodes())
	switch name {
	case "slots":
		c.add(t.AppendSlots)
	case "shards":
		c.add(t.AppendShards)
	case "nodes":
		c.add(func(out []byte) []byte { return resp.AppendVerbatim(out, t.Nodes(c.s.o.Boot)) })
	case "myid":
		if id := t.ID(c.s.o.Boot); id != "" {
			c.bulk([]byte(id))
			return
		}
		c.refuse("LOADING this agent has not joined the cluster yet")
	case "info":
		text := fmt.Sprintf("cluster_enabled:1\r\ncluster_state:ok\r\ncluster_slots_assigned:%d\r\ncluster_slots_ok:%[1]d\r\ncluster_known_nodes:%d\r\ncluster_size:%[2]d\r\n",
			session.KeySlots, t.Size())
		c.add(func(out []byte) []byte { return resp.AppendVerbatim(out, text) })
	default:
		rejectSub(c, args)
	}
}

const noCluster = "ERR This instance has cluster support disabled"

// runRole is READONLY, READWRITE and ASKING, with which clients of clusters choose between the owner
// of a key and its copies. Here every member serves every key.
func runRole(c *Conn, _ [][]byte) {
	if c.s.o.Cluster {
		c.ok()
	} else {
		c.refuse(noCluster)
	}
}
