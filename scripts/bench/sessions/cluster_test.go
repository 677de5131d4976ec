package sessions_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/agenttest"
	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/store/session"
	"github.com/rondel-project/rondel/internal/agents"
)

// startCluster starts n agents in this process, and waits until they are ready.
func startCluster(b *testing.B, n int, configure ...func(*config.Runtime)) (all []*agenttest.Local) {
	b.Helper()
	for i := range n {
		all = append(all, agenttest.Start(b, fmt.Sprintf("m%d", i+1), n, all, configure...))
	}
	for _, a := range all {
		must(b, agents.Await(b.Context(), agents.StartLimit, func(context.Context) error { return ready(a) }))
	}
	return all
}

func ready(a *agenttest.Local) error {
	if why := a.Status.Unready(); len(why) > 0 {
		return errors.New(strings.Join(why, ", "))
	}
	return nil
}

// create creates sessions that an agent owns.
func create(a *agenttest.Local, count int, attrs []session.Attr) (ids []session.ID, err error) {
	for range count {
		id, err := a.Sessions.Mint()
		if err != nil {
			return nil, err
		}
		own := slices.Clone(attrs)
		for i := range own {
			own[i].Value = bytes.Clone(own[i].Value) // each session takes memory for its values
		}
		if err := do(a, &session.Request{Kind: session.Create, ID: id, Attrs: own}); err != nil {
			return nil, err
		}
		ids = append(ids, id)
	}
	return ids, nil
}

// do executes an operation in the session engine of an agent.
func do(a *agenttest.Local, r *session.Request) error {
	if got := a.Sessions.Do(context.Background(), r); got.Status != session.OK {
		return fmt.Errorf("%s: %s", got.Code, got.Error)
	}
	return nil
}

func put(id session.ID, attrs []session.Attr) *session.Request {
	return &session.Request{Kind: session.Put, ID: id, Attrs: attrs}
}

// cpuTime returns the processor time that this process has used.
func cpuTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // fails only for an invalid argument
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}
