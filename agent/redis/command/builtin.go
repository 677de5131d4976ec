package command

import (
	"bytes"
	"cmp"
	"crypto/sha1"
	"strings"
)

// builtinScripts stand for the scripts of common locks and caches, by their SHA-1. EVALSHA finds them without
// their texts, as in all releases with a Redis port. Agents send them to a key's owner under that name.
var builtinScripts = []*Command{
	{Name: "b70c2384248f88e6b75b9f89241a180f856ad852", Arity: -3, Writes: true, Cheap: true, run: release},
	{Name: "c3f8721cbb97f72bc19e972846bd7aaf91901658", Arity: -3, Writes: true, Cheap: true, run: release},
	{Name: "d5f94f1848f0c54fff99d99dbc4d54184a157c02", Arity: -4, Writes: true, Cheap: true, run: refresh},
	{Name: "a08c9c69b7c07ae2485190873b90d128a23e502d", Arity: -4, Writes: true, Cheap: true, run: create},
	{Name: "3915ee22fda531a1d5661f2523d0443fd35ff0a4", Arity: -6, Writes: true, Cheap: true, run: cache},
	{Name: "2cf3a5ca51adf9b3b3500002e73e176dc3c54e26", Arity: -6, Writes: true, Cheap: true, run: cache},
	{Name: "3fd750e0b43af99dbd223e5523718f18cded3664", Arity: -4, Writes: true, Cheap: true, run: expireOne},
}

// sameScripts has the SHA-1 sums of other texts that do what one of builtinScripts does.
var sameScripts = map[string]string{
	"647c65a442733a1aa440f99908d249d13b4d6c4a": "b70c2384248f88e6b75b9f89241a180f856ad852",
	"241ff9be272d2cc7ea3ff7a9c556b75e143d4c26": "3915ee22fda531a1d5661f2523d0443fd35ff0a4",
	"19d6145c6bb04ad20392ffe92c1a0d333ed7564e": "2cf3a5ca51adf9b3b3500002e73e176dc3c54e26",
}

// builtinScript returns the one of builtinScripts that a SHA-1 stands for, or nil.
func builtinScript(sum []byte) *Command {
	if len(sum) != 2*sha1.Size {
		return nil
	}
	name := strings.ToLower(string(sum))
	return commands[cmp.Or(sameScripts[name], name)]
}

// holds reports whether the key has the script's first argument as its value. If not, it replies
// with 0, or an error.
func holds(c *call) bool {
	if !c.is(String) {
		return false
	}
	if c.key.Type == None || !bytes.Equal(c.value(), c.args[2]) {
		c.number(0)
		return false
	}
	return true
}

// release deletes a lock if it is the client's.
func release(c *call) {
	if holds(c) {
		del(c)
	}
}

// refresh gives a lock more seconds if it is the client's; for ever, if they are 0.
func refresh(c *call) {
	if !holds(c) {
		return
	}
	if n, ok := c.integer(3); ok && n > 0 {
		c.setArgs("expire", c.args[1], c.args[3])
		c.expireBy(ex)
	} else if ok {
		c.number(1)
		c.expire(NoEnd)
	}
}

// create sets a value for some seconds if there is no key.
func create(c *call) {
	if c.key.Type == None {
		c.setArgs("setex", c.args[1], c.args[3], c.args[2])
		c.setFor(ex)
	} else {
		c.null()
	}
}

// cache writes an entry of a cache: two times, the data, and for how many seconds; -1: for ever.
func cache(c *call) {
	a := c.args
	c.setArgs("hset", a[1], []byte("absexp"), a[2], []byte("sldexp"), a[3], []byte("data"), a[5])
	if hset(c); !c.is(Hash) {
		return
	}
	if string(a[4]) != "-1" {
		c.args = [][]byte{[]byte("expire"), a[1], a[4]}
		n, ok := c.integer(2)
		if !ok {
			return
		}
		left, ok := ex.until(n, c.now)
		if !ok {
			c.failExpireTime()
			return
		}
		c.expire(left)
	}
	c.reply = c.reply[:c.start]
	c.number(1)
}

// expireOne is PEXPIRE with one option, or an empty one.
func expireOne(c *call) {
	args := c.args[1:4]
	if len(args[2]) == 0 {
		args = args[:2]
	}
	c.setArgs("pexpire", args...)
	c.expireBy(px)
}

// setArgs sets the arguments for another command on the key.
func (c *call) setArgs(name string, args ...[]byte) {
	c.args = append([][]byte{[]byte(name)}, args...)
}
