package command

import "github.com/rondel-project/rondel/agent/redis/resp"

var setCommands = []Command{
	{Name: "sadd", Arity: -3, Writes: true, run: sadd},
	{Name: "srem", Arity: -3, Writes: true, run: func(c *call) { c.remove(Set) }},
	{Name: "smembers", Arity: 2, run: smembers},
	{Name: "scard", Arity: 2, reads: named, run: func(c *call) { c.count(Set) }},
	{Name: "sismember", Arity: 3, reads: named, run: func(c *call) { c.has(Set) }},
	{Name: "smismember", Arity: -3, reads: named, run: smismember},
	{Name: "spop", Arity: -2, Writes: true, run: spop},
	{Name: "srandmember", Arity: -2, reads: sampled, run: func(c *call) { c.random(Set, "") }},
	{Name: "sscan", Arity: -3, run: func(c *call) { c.scan(Set) }},
}

func sadd(c *call) {
	if !c.is(Set) {
		return
	}
	set := make([]Field, 0, len(c.args)-2)
	for _, name := range c.args[2:] {
		set = append(set, Field{Name: string(name)})
	}
	if added, ok := c.add(Set, set); ok {
		c.number(int64(added))
	}
}

func smembers(c *call) {
	if c.is(Set) {
		c.reply = resp.AppendSet(c.reply, c.key.Fields.Len())
		c.names()
	}
}

func smismember(c *call) {
	if !c.is(Set) {
		return
	}
	c.array(len(c.args) - 2)
	for _, name := range c.args[2:] {
		_, exists := c.key.Fields.Get(string(name))
		c.flag(exists)
	}
}
