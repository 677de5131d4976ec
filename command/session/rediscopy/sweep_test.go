package rediscopy

import (
	"context"
	"os"
	"testing"
	"time"

	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/internal/needtest"
)

func startRedis(t *testing.T) *Server {
	t.Helper()
	dir, err := os.MkdirTemp("", "redis") // short enough for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	s := &Server{Network: "unix", Address: dir + "/s", Database: AllDatabases}
	t.Cleanup(s.Close)
	p, err := agents.Program{
		Name: "redis", Path: needtest.Program(t, "redis-server", "redis-server"), Log: dir + "/log",
		Args: []string{"--port", "0", "--unixsocket", s.Address, "--save", "", "--dir", dir},
	}.Start()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Close)
	if err := p.AwaitListener(t.Context(), s.Network, s.Address); err != nil {
		t.Fatal(err)
	}
	return s
}

// A key that has gone at both ends is in no scan.
func TestFollow_forgetsKeysThatHaveGoneAtBothEnds(t *testing.T) {
	t.Parallel()
	c := Copy{From: startRedis(t), To: startRedis(t), Database: AllDatabases, Follows: true}
	send := func(s *Server, commands ...command) {
		t.Helper()
		if replies, err := s.send(t.Context(), 0, commands...); err != nil || firstError(replies) != nil {
			t.Fatal(replies, err)
		}
	}
	send(c.From, cmd("ACL", "SETUSER", "default", "-client"), cmd("MSET", "stays", 1, "deleted", 1, "expired", 1))
	if err := c.Run(t.Context()); err != nil || len(c.copied) != 3 {
		t.Fatalf("%d keys are copied: %v", len(c.copied), err)
	}
	expired := c.copied[idOf(0, "expired")]
	expired.deadline = time.Now().UnixMilli()
	c.copied[idOf(0, "expired")] = expired
	send(c.From, cmd("DEL", "deleted", "expired"))
	send(c.To, cmd("DEL", "deleted", "expired"))
	ended, end := context.WithCancel(t.Context())
	end()
	err := c.Follow(ended)
	if _, known := c.copied[idOf(0, "stays")]; err != nil || !known || len(c.copied) != 1 {
		t.Errorf("%d keys are remembered: %v", len(c.copied), err)
	}
}
