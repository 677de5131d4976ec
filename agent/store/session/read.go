package session

import "time"

// CodeEnded is the error code of Head for a session that has ended.
const CodeEnded = "session_ended"

// Unknown returns the response if there is certainly no such session.
func Unknown() *Response {
	return Fail(NotFound, "unknown_session", "no session has this id: it has ended, or the id is wrong")
}

// OnlyReads reports whether a committed record is all that the request needs.
func (q *Request) OnlyReads() bool {
	return (q.Kind == Get || q.Kind == GetAttr || q.Kind == Head) && !q.Touch && !q.Watch && !q.Timed
}

// RunRenewal sets Reply, and reports whether the lookup's command sets the idle time that the key has.
func (x *Lookup) RunRenewal(e *Entry, env Env) (same bool) {
	key := AsKey(e.recordIn(&x.room), env.Left)
	key.Brief = true
	reply, ch := env.Run(key, x.Renewal, time.UnixMilli(env.Wall), nil)
	x.Reply = reply
	return ch.Expire && !ch.Delete && !ch.Yield && ch.Left == e.TTL
}

// Show returns the response to a read of a session. e is nil if there is none.
func Show(e *Entry, req *Request, now int64) *Response {
	if e == nil || e.Dead {
		r := Unknown()
		if e != nil && req.Kind == Head {
			r.Code = CodeEnded
		}
		return r
	}
	r := &Response{Status: OK, ID: e.ID, Version: e.Version()}
	switch req.Kind {
	case Get:
		r.Record = e.Record()
	case GetAttr:
		if r.Attr = e.Record().Attr(req.Name); r.Attr == nil {
			r.Status, r.Code, r.Error = NoAttr, "unknown_attribute", "the session has no such attribute"
			return r
		}
	}
	r.SetTimes(e, now)
	return r
}

// Excerpt replaces the record in the response to a Get by the reply to the request's command, unless that takes long.
// Of a key that has another type than the request names, it leaves only the type.
func (r *Response) Excerpt(req *Request, env Env) {
	if req.Name != "" && req.ID.IsKey() && req.Name != r.Record.Label() {
		r.Record = &Record{Header: r.Record.Header, extras: r.Record.extras}
	}
	if len(req.Commands) == 0 {
		return
	}
	key := AsKey(r.Record, r.Left)
	key.Brief = true
	if reply, ch := env.Run(key, req.Commands[0], time.UnixMilli(env.Wall), nil); !ch.Yield {
		r.Record, r.Value = nil, reply
	}
}

// SetTimes sets Idle and Left.
func (r *Response) SetTimes(e *Entry, now int64) {
	r.Idle = time.Duration(now - e.Used)
	if at, ok := e.Ends(); ok {
		r.Left = max(time.Duration(at-now), 0)
	} else if e.NoExpiry {
		r.Left = Forever
	}
}

// Set answers the lookup. e is nil if there is no such session.
func (x *Lookup) Set(e *Entry, now int64) {
	if x.Known = true; e == nil {
		return
	}
	if x.After = e.logged; !e.Dead {
		x.Record = e.recordIn(&x.room)
		if at, ok := e.Ends(); ok {
			x.Left = max(time.Duration(at-now), 0)
		}
	}
}
