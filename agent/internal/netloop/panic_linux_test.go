package netloop

import (
	"io"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/internal/contain"
	"github.com/rondel-project/rondel/agent/internal/contain/containtest"
)

func TestLoop_survivesPanics(t *testing.T) {
	t.Parallel()
	containtest.Expect(t, contain.Loop)
	l := run(t, Options{Round: func() { panic("injected") }})
	for _, call := range []func(at int32){l.Writable, l.Wake} {
		fd, other := pair(t)
		at, err := l.Add(fd, handler(func(bool) { panic("injected") }))
		if err != nil {
			t.Fatal(err)
		}
		call(at)
		if err := other.SetDeadline(time.Now().Add(time.Minute)); err != nil {
			t.Fatal(err)
		}
		if _, err := io.ReadAll(other); err != nil {
			t.Fatalf("the connection is not closed: %v", err)
		}
		l.CloseSocket(at, fd)
	}
	called := make(chan struct{})
	l.Later(func() { panic("injected") })
	l.Later(func() { close(called) })
	get(t, called, "the call after a panic")
}
