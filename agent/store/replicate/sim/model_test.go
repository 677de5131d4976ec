package sim

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/rondel-project/rondel/agent/store/session"
)

// kind is the kind of a client's operation.
type kind uint8

const (
	get kind = iota
	put
	patch
	del
	setAttr
	delAttr
	incr
	appendTo
	rotate
	create
	touch
)

func (k kind) String() string {
	return [...]string{"get", "put", "patch", "delete", "set", "del", "incr", "append", "rotate", "create", "touch"}[k]
}

// attrs are the four attributes that sessions of the simulation have: two
// registers, a counter, a list.
type attrs struct{ a, b, n, l string }

// input is one operation as the model sees it.
type input struct {
	kind kind
	id   int // which of the family's ids
	to   int // rotate: the next id
	n    int // the operation's number
	last int // If-Match: the operation whose version was expected; 0: none
	set  attrs
}

// output is the response to the client.
type output struct {
	unknown bool // it may have been executed, at any time from then on
	found   bool
	attr    bool // delAttr: the attribute existed
	differs bool // If-Match: another version, nothing was changed
	exists  bool // create: the session exists already
	got     attrs
	value   string // incr, append
}

// state is a session with its present and earlier ids.
type state struct {
	live int // -1: none
	dead uint64
	last int // the operation that created its present version
	attrs
}

func (st state) isDead(id int) bool { return st.dead&(1<<id) != 0 }

// apply returns the state after an operation, and false if there is no session.
func (st state) apply(in input) (state, bool) {
	if st.isDead(in.id) || st.live >= 0 && st.live != in.id || in.kind == rotate && st.live < 0 ||
		in.kind == create && st.live >= 0 || in.last != 0 && st.last != in.last {
		return st, false
	}
	st.last = in.n
	if st.live < 0 {
		st.live, st.attrs = in.id, attrs{}
	}
	switch in.kind {
	case put, create:
		st.attrs = in.set
	case patch, setAttr:
		if in.set.a == "-" {
			st.a = ""
		} else if in.set.a != "" {
			st.a = in.set.a
		}
		if in.set.b != "" {
			st.b = in.set.b
		}
	case delAttr:
		st.a = ""
	case incr:
		n, _ := strconv.Atoi(st.n)
		by, _ := strconv.Atoi(in.set.n)
		st.n = strconv.Itoa(n + by)
	case appendTo:
		if st.l == "" || st.l == "[]" {
			st.l = "[" + in.set.l + "]"
		} else {
			st.l = strings.TrimSuffix(st.l, "]") + "," + in.set.l + "]"
		}
	case del:
		return state{live: -1, dead: st.dead | 1<<in.id, last: in.n}, true
	case rotate:
		st.dead |= 1 << in.id
		st.live = in.to
	}
	return st, true
}

var model = porcupine.Model{
	Init: func() any { return state{live: -1} },
	Step: func(s, i, o any) (bool, any) {
		st, in, out := s.(state), i.(input), o.(output)
		if in.kind == get {
			if !out.found {
				return st.live != in.id, st
			}
			return st.live == in.id && st.attrs == out.got, st
		}
		if in.kind == touch {
			return out.found == (st.live == in.id), st
		}
		next, ok := st.apply(in)
		switch {
		case out.differs:
			// A takeover may have given the state a new stamp, so this proves nothing.
			return true, st
		case out.exists:
			return st.live == in.id, st
		case out.unknown:
			return true, next
		case out.found != ok:
			return false, st
		case !ok:
			return true, st
		}
		switch in.kind {
		case delAttr:
			// Removing an absent attribute changes nothing.
			if had := st.live == in.id && st.a != ""; had != out.attr {
				return false, st
			} else if !had {
				return true, st
			}
		case incr:
			return next.n == out.value, next
		case appendTo:
			return strconv.Itoa(strings.Count(next.l, ",")+1) == out.value, next
		}
		return true, next
	},
	Equal: func(a, b any) bool { return a.(state) == b.(state) },
	DescribeOperation: func(i, o any) string {
		return fmt.Sprintf("%v -> %+v", i.(input), o.(output))
	},
}

// linearizable checks one family's history.
func linearizable(f *family) (porcupine.CheckResult, []porcupine.Operation) {
	var ops []porcupine.Operation
	for i, o := range f.ops {
		if o.state == failed {
			continue
		}
		op := porcupine.Operation{ClientId: o.client, Input: o.in, Call: o.call, Output: o.out, Return: o.ret}
		if o.state != done {
			if o.in.kind == get || o.in.kind == touch {
				continue
			}
			op.ClientId, op.Output, op.Return = 1000+i, output{unknown: true}, 1<<60
		}
		ops = append(ops, op)
	}
	return porcupine.CheckOperationsTimeout(model, ops, 20*time.Second), ops
}

// got returns the four attributes of a record.
func got(r *session.Record) (a attrs) {
	text := func(name string) string {
		if x := r.Attr(name); x != nil {
			return string(x.Value)
		}
		return ""
	}
	return attrs{text("a"), text("b"), text("n"), text("l")}
}

func (a attrs) request(only ...string) (out []session.Attr) {
	add := func(name, v string) {
		if v == "" || len(only) > 0 && !slices.Contains(only, name) {
			return
		}
		if v == "-" {
			out = append(out, session.Attr{Name: name, Dead: true})
			return
		}
		out = append(out, session.Attr{Name: name, Value: []byte(v)})
	}
	add("a", a.a)
	add("b", a.b)
	add("n", a.n)
	add("l", a.l)
	return out
}
