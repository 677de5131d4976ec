package sqltest

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
)

// Shared are servers that all tests of a package use. A server starts when the first test needs
// it.
type Shared struct {
	mu      sync.Mutex
	servers map[string]func() (*Server, error)
	names   atomic.Int64
}

// Server returns the server of a kind.
func (s *Shared) Server(t testing.TB, kind string) *Server {
	t.Helper()
	Need(t, kind)
	s.mu.Lock()
	start := s.servers[kind]
	if start == nil {
		start = sync.OnceValues(func() (*Server, error) { return Start(kind, Unsafe(kind)) })
		if s.servers == nil {
			s.servers = map[string]func() (*Server, error){}
		}
		s.servers[kind] = start
	}
	s.mu.Unlock()
	server, err := start()
	if err != nil {
		t.Fatal(err)
	}
	return server
}

// Database returns the address of a new database.
func (s *Shared) Database(t testing.TB, kind string) (url string) {
	t.Helper()
	url, err := s.Server(t, kind).Database(fmt.Sprintf("test%d", s.names.Add(1)))
	if err != nil {
		t.Fatal(err)
	}
	return url
}

// Tests are the tests of a package that use shared servers: leaktest.Main runs them.
type Tests struct {
	*testing.M
	*Shared
}

// Run runs the tests, then ends the servers.
func (t Tests) Run() int {
	defer func() {
		for _, start := range t.servers {
			if server, err := start(); err == nil {
				server.Close()
			}
		}
	}()
	return t.M.Run()
}
