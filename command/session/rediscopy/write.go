package rediscopy

import (
	"context"
	"slices"
	"time"

	"github.com/gomodule/redigo/redis"
)

// valuesPerCommand keeps the largest collection within the commands of one transaction. It is even.
const valuesPerCommand = 4096

// action is what happens to a key at the target.
type action uint8

const (
	leave   action = iota // the target is right to differ, or lacks it too
	keep                  // it has not changed at the source, or changes are not followed
	remove                // it is gone from the source
	renew                 // only its deadline has changed
	replace               // whatever the target has
	create                // only if the target lacks it
	update                // only if the target has it
)

// change is an entry on its way to the target.
type change struct {
	entry
	action action

	applied  bool
	rejected error
}

// apply makes changes in a database, and notes the result in each.
func (s *Server) apply(ctx context.Context, db int, changes []change) error {
	if err := s.checkConditions(ctx, db, changes); err != nil {
		return err
	}
	var commands []command
	ends := make([]int, len(changes))
	for i := range changes {
		if done, err := s.applyLarge(ctx, db, &changes[i]); err != nil {
			return err
		} else if !done {
			commands = changes[i].appendCommands(commands)
		}
		ends[i] = len(commands)
	}
	replies, err := s.send(ctx, db, commands...)
	if err != nil {
		return err
	}
	begin := 0
	for i, end := range ends {
		if own := replies[begin:end]; len(own) > 0 {
			changes[i].rejected = firstError(own)
			changes[i].applied = changes[i].rejected == nil && own[0] != nil && own[0] != int64(0)
		}
		begin = end
	}
	return nil
}

// checkConditions decides about collections, whose commands have no NX and XX.
func (s *Server) checkConditions(ctx context.Context, db int, changes []change) error {
	var names []string
	var conditional []*change
	for i := range changes {
		if c := &changes[i]; (c.action == create || c.action == update) && c.kind != stringKind {
			names, conditional = append(names, c.name), append(conditional, c)
		}
	}
	found, err := s.has(ctx, db, names)
	for i, exists := range found {
		if exists != (conditional[i].action == update) {
			conditional[i].action = leave
		}
	}
	return err
}

func (c *change) appendCommands(list []command) []command {
	ttl := max(1, c.deadline.UnixMilli()-time.Now().UnixMilli())
	switch {
	case c.action == leave, c.action == keep:
		return list
	case c.action == remove:
		return append(list, cmd("DEL", c.name))
	case c.action == renew && c.deadline.IsZero():
		return append(list, cmd("PERSIST", c.name))
	case c.action == renew:
		return append(list, cmd("PEXPIRE", c.name, ttl))
	case c.kind == stringKind:
		set := cmd("SET", c.name, c.values[0])
		if !c.deadline.IsZero() {
			set.args = append(set.args, "PX", ttl)
		}
		if condition := map[action]string{create: "NX", update: "XX"}[c.action]; condition != "" {
			set.args = append(set.args, condition)
		}
		return append(list, set)
	}
	list = append(list, cmd("MULTI"), cmd("DEL", c.name))
	for values := range slices.Chunk(c.values, valuesPerCommand) {
		list = append(list, command{c.kind.write, append([]any{c.name}, values...)})
	}
	if !c.deadline.IsZero() {
		list = append(list, cmd("PEXPIRE", c.name, ttl))
	}
	return append(list, cmd("EXEC"))
}

func firstError(reply any) error {
	switch reply := reply.(type) {
	case redis.Error:
		return reply
	case []any:
		for _, inner := range reply {
			if err := firstError(inner); err != nil {
				return err
			}
		}
	}
	return nil
}
