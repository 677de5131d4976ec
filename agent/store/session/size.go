package session

import (
	"fmt"
	"slices"

	"github.com/rondel-project/rondel/agent/store/session/keyvalue"
)

// What a key may hold with Env.LargeKeys.
const (
	MaxString     = 7 << 20  // bytes
	MaxCollection = 64 << 20 // bytes of its names and values
	MaxElements   = 1 << 20
)

// checkSize rejects a write after which a session is too large. One that is above the limit after a merge, or after the
// limit was lowered, may only shrink. base is nil if there was no session.
func checkSize(base, next *Record, env *Env) *Response {
	switch size := next.Size(); {
	case size <= env.MaxSize, base != nil && size <= base.Size():
	case !env.LargeKeys || !next.ID.IsKey():
		return tooLarge(next, env.MaxSize)
	case next.Labels().Type == keyvalue.String && size > MaxString+len(keyvalue.StringField):
		return Fail(TooLarge, "session_too_large", fmt.Sprintf("the string would have %d bytes, the limit is %d MiB", size-len(keyvalue.StringField), MaxString>>20))
	case size > MaxCollection, next.Attrs.living() > MaxElements:
		return Fail(TooLarge, "session_too_large", fmt.Sprintf("the key would hold %d bytes in %d elements, the limits are %d MiB and %d elements",
			size, next.Attrs.living(), MaxCollection>>20, MaxElements))
	}
	return nil
}

// roomOf returns how many bytes can be added to a key for certain. An element has at least one.
func roomOf(rec *Record, env *Env) int {
	limit := env.MaxSize
	switch t := rec.Labels().Type; {
	case !env.LargeKeys:
	case t == keyvalue.String, t == "":
		limit = MaxString
	default:
		limit = MaxCollection
	}
	return max(min(limit-rec.Size(), MaxElements-rec.Attrs.living(), env.FreeMemory), 0)
}

func tooLarge(next *Record, limit int) *Response {
	if next.Attrs.Len() > keyvalue.MaxSmall { // a full cache gets this for each write
		return Fail(TooLarge, "session_too_large", fmt.Sprintf("the session would hold %d bytes in %d attributes, the limit is %d (session.max_size)", next.Size(), next.Attrs.living(), limit))
	}
	largest := &Attr{}
	for a := range next.Attrs.All {
		if !a.Dead && a.size() > largest.size() {
			largest = a
		}
	}
	return Fail(TooLarge, "session_too_large", fmt.Sprintf("the session would hold %d bytes, the limit is %d (session.max_size); its largest attribute is %q with %d",
		next.Size(), limit, largest.Name, largest.size()))
}

// What a record and an attribute cost beside their contents, as the bytes that could be sent in that time.
const recordCost, attrCost = 256, 16

// Cost estimates the work of sending the record to another member and storing it there, in bytes.
func (r *Record) Cost() int { return recordCost + r.Size() + attrCost*r.Attrs.Len() + r.LargeReplies() }

// Cost is Record.Cost for an update.
func (u *Update) Cost() int {
	if u.Full != nil {
		return u.Full.Cost()
	}
	cost := recordCost
	for _, a := range u.Set {
		cost += attrCost + a.size()
	}
	if u.Op != nil {
		cost += len(u.Op.Value)
	}
	return cost
}

// Detach returns a copy that any goroutine may read. The lists of operations grow in place.
func (u *Update) Detach() *Update {
	x := *u
	if x.Set, x.Earlier = slices.Clone(u.Set), slices.Clone(u.Earlier); u.Op != nil {
		x.Op = new(*u.Op)
	}
	if u.Full != nil {
		x.Full = new(*u.Full)
		x.Full.Ops = slices.Clone(u.Full.Ops)
	}
	return &x
}
