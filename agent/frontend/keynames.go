package frontend

import (
	"context"
	"net/http"

	"github.com/rondel-project/rondel/agent/mesh/rpc"
	"github.com/rondel-project/rondel/agent/mesh/wire"
)

// KeyNames implements httpapi.Catalog. An agent learns only from the instances on its machine.
func (f *Frontend) KeyNames(ctx context.Context, cookies []http.Cookie) []string {
	out := f.ownKeyNames(cookies)
	for _, reply := range rpc.AskAll[[]string](ctx, f.transport, f.members.Targets(), rpc.KeyNames, cookies) {
		out = append(out, reply.Value...)
	}
	return out
}

func (f *Frontend) ownKeyNames(cookies []http.Cookie) (out []string) {
	for _, c := range cookies {
		out = append(out, f.Keys.Names(c.Name, c.Value)...)
	}
	return out
}

func (f *Frontend) handleKeyNames() {
	rpc.Handle(f.transport, rpc.KeyNames, func(_ context.Context, _ wire.Hello, cookies []http.Cookie) ([]string, error) {
		return f.ownKeyNames(cookies), nil
	})
}
