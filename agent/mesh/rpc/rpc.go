package rpc

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/wire"
)

// None is the question of a method that needs none.
type None struct{}

// Ask calls a method of the agent at an address.
func Ask[A any](ctx context.Context, t *wire.Transport, addr string, method byte, question any) (reply A, err error) {
	body, err := json.Marshal(question)
	if err != nil {
		return reply, err
	}
	text, err := t.Call(ctx, addr, method, body)
	if err != nil {
		return reply, err
	}
	return reply, json.Unmarshal(text, &reply)
}

// Handle registers the function that responds to a method's questions.
func Handle[Q, A any](t *wire.Transport, method byte, serve func(context.Context, wire.Hello, Q) (A, error)) {
	t.HandleCall(method, func(ctx context.Context, from wire.Hello, body []byte) ([]byte, error) {
		var question Q
		if len(body) > 0 && json.Unmarshal(body, &question) != nil {
			return nil, &wire.CodedError{Code: "malformed", Message: fmt.Sprintf("not a question of method %d", method)}
		}
		out, err := serve(ctx, from, question)
		if err != nil {
			return nil, err
		}
		return json.Marshal(out)
	})
}

// How long a member may take to respond when all are asked. A large configuration takes long to
// check.
const (
	allTimeout   = time.Second
	checkTimeout = 5 * time.Second
)

// Target is a member to ask.
type Target struct{ Name, Addr string }

// Reply is what one member responded.
type Reply[A any] struct {
	Member string
	Value  A
	Err    error // the member is alive and does not respond
}

// AskAll calls a method of many members at once.
func AskAll[A any](ctx context.Context, t *wire.Transport, members []Target, method byte, question any) []Reply[A] {
	timeout := allTimeout
	if method == CheckEntries {
		timeout = checkTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	out := make([]Reply[A], len(members))
	var asking sync.WaitGroup
	for i, m := range members {
		asking.Go(func() {
			out[i].Member = m.Name
			out[i].Value, out[i].Err = Ask[A](ctx, t, m.Addr, method, question)
		})
	}
	asking.Wait()
	return out
}
