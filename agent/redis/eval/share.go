package eval

import (
	"context"

	"github.com/rondel-project/rondel/agent/mesh/rpc"
	"github.com/rondel-project/rondel/agent/mesh/wire"
	"github.com/rondel-project/rondel/agent/redis/script"
)

// SharedLibrary returns a library that exchanges scripts with the other members, which can also
// stop those that x runs.
func SharedLibrary(t *wire.Transport, members func() []rpc.Target, x *Executor) *script.Library {
	l := &script.Library{Ask: func(ctx context.Context, m script.Message) (answers []script.Message) {
		for _, r := range rpc.AskAll[script.Message](ctx, t, members(), rpc.Scripts, m) {
			answers = append(answers, r.Value) // a member that misses a script fetches it when it needs it
		}
		return answers
	}}
	rpc.Handle(t, rpc.Scripts, func(_ context.Context, _ wire.Hello, m script.Message) (script.Message, error) {
		answer := l.Answer(m)
		answer.Kill = m.Kill && x.Kill()
		return answer, nil
	})
	return l
}
