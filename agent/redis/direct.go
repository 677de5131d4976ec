package redis

import (
	"context"

	"github.com/rondel-project/rondel/agent/redis/eval"
	"github.com/rondel-project/rondel/agent/redis/merge/history"
	"github.com/rondel-project/rondel/agent/store/session"
)

// direct is a script that goes to its owner like any other write, with the others of its round. Most do. Only
// one that has to wait for a turn, or for more than the owner's response, costs a goroutine.
type direct struct {
	operation
	part     *part
	call     *call
	ctx      context.Context
	endTurns func(yielded bool)
}

// directScript returns the operation for a part that is such a script, or nil.
func (p *part) directScript(x *call) *operation {
	if !p.cmd.Script || x.conn.executing != nil {
		return nil
	}
	req, ok := p.s.scripts.FirstAttempt(p.req)
	if !ok {
		return nil
	}
	endTurns := p.s.admitDirect(req.ID)
	if endTurns == nil {
		return nil
	}
	if p.s.scripts.Remember(p.args); p.s.o.Merge {
		p.s.reads.End(history.AllConns, req.ID, history.Edits)
	}
	d := &direct{part: p, call: x, ctx: x.conn.commandContext(), endTurns: endTurns}
	d.operation = operation{s: p.s, req: req, to: d}
	d.identify()
	return &d.operation
}

func (d *direct) ended() {
	if d.endTurns(d.resp.Code == session.CodeYield); !eval.IsFinal(d.resp) {
		d.part.goEval(d.call, func() *session.Response { return d.s.scripts.Continue(d.ctx, d.part.req, d.resp) })
		return
	}
	d.part.resp = d.call.keep(d.resp)
	d.call.ended()
}

func (d *direct) resume() { d.call.resume() }

func (d *direct) abort() { d.call.abort() }
