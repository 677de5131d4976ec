package sim

import (
	"fmt"
	"math/bits"
	"strings"
	"time"

	"github.com/rondel-project/rondel/agent/redis/command"
	"github.com/rondel-project/rondel/agent/store/session"
)

// moveCommands move one of two strings to the other's name.
func moveCommands() []redisCommand {
	return []redisCommand{
		{"RENAME K K2", func(k *keyValue) string {
			if k[0] == 0 {
				return "-ERR no such key"
			}
			*k = keyValue{0, k[0]}
			return "+OK"
		}},
		{"RENAMENX K2 K", func(k *keyValue) string {
			switch {
			case k[1] == 0:
				return "-ERR no such key"
			case k[0] != 0:
				return ":0"
			}
			*k = keyValue{k[1], 0}
			return ":1"
		}},
		{"COPY K K2 REPLACE", func(k *keyValue) string {
			if k[0] != 0 {
				k[1] = k[0]
			}
			return flagOf(k[0] != 0)
		}},
		{"MSETNX K 7 K2 8", func(k *keyValue) string {
			if *k != (keyValue{}) {
				return ":0"
			}
			*k = keyValue{7, 8}
			return ":1"
		}},
	}
}

// setCommands use two sets, together if the cluster can. Each bit of a value is a member.
func setCommands(member int, together bool) []redisCommand {
	bit, count := 1<<member, func(set int) string { return fmt.Sprint(":", bits.OnesCount(uint(set))) }
	move := func(from, to int) func(*keyValue) string {
		return func(k *keyValue) string {
			moved := k[from] & bit
			k[from], k[to] = k[from]&^bit, k[to]|moved
			return flagOf(moved != 0)
		}
	}
	single := []redisCommand{
		{fmt.Sprint("SADD K ", member), func(k *keyValue) string { added := k[0]&bit == 0; k[0] |= bit; return flagOf(added) }},
		{fmt.Sprint("SREM K2 ", member), func(k *keyValue) string { had := k[1]&bit != 0; k[1] &^= bit; return flagOf(had) }},
		{"SCARD K2", func(k *keyValue) string { return count(k[1]) }},
		{"SINTERCARD 2 K K", func(k *keyValue) string { return count(k[0]) }},
	}
	if !together {
		return single
	}
	return append(single, []redisCommand{
		{fmt.Sprint("SMOVE K K2 ", member), move(0, 1)},
		{fmt.Sprint("SMOVE K2 K ", member), move(1, 0)},
		{"SINTERCARD 2 K2 K", func(k *keyValue) string { return count(k[0] & k[1]) }},
		{"SUNIONSTORE K2 K K2", func(k *keyValue) string { k[1] |= k[0]; return count(k[1]) }},
		{"SDIFFSTORE K K K2", func(k *keyValue) string { k[0] &^= k[1]; return count(k[0]) }},
	}...)
}

// takeAway is what a RENAME between slots does to the old key. It replies with the value, like GETDEL.
var takeAway = redisCommand{"RENAME K elsewhere", func(k *keyValue) string {
	value := k[0]
	k[0] = 0
	return bulk(value)
}}

// sureClaim is how long a claim lasts for certain, whatever the clocks of its owners say.
const sureClaim = 5 * sc

// takeAway claims a key, reads it, and deletes it after a while. If a write has passed the claim, the reply says
// so, and fits no history.
func (p *port) takeAway(id session.ID) {
	w, began := p.h.w, p.h.w.now
	_, key, _ := id.Key()
	step := func(step, name string, ifMatch ...session.Version) *session.Request {
		commands := [][][]byte{{[]byte(name), []byte(key)}}
		return &session.Request{Kind: session.Run, ID: id, NewID: id.Sibling("elsewhere"), Name: step, Commands: commands, IfMatch: ifMatch}
	}
	p.do(step(session.ClaimStep, "EXISTS"), func(claim *session.Response) {
		switch {
		case claim.Code == session.CodeClaimed && w.now < w.load.end:
			w.at(50*ms, -1, func() { p.takeAway(id) })
		case claim.Status != session.OK:
			p.done("")
		case !strings.Contains(string(claim.Value), "CLAIMED"):
			p.done(bulk(0))
		default:
			p.do(&session.Request{Kind: session.Get, ID: id, Timed: true}, func(old *session.Response) {
				value, _ := command.Execute(session.AsKey(old.Record, old.Left), [][]byte{[]byte("GET"), nil}, time.Time{}, nil)
				w.at(w.between(ms, 100*ms), -1, func() {
					p.do(step(session.FinishStep, "DEL", claim.Version), func(deletion *session.Response) {
						switch {
						case deletion.Status == session.OK:
							p.reply(value)
						case w.now-began < sureClaim:
							p.done("the claim was passed")
						default:
							p.takeAway(id)
						}
					})
				})
			})
		}
	})
}
