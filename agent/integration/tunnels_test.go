package agent_test

import (
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/tunnel"
)

// instanceThroughItsAgent sends a request to a shop through the agent on its machine.
func instanceThroughItsAgent(t *testing.T, s *site) {
	near, beside := s.agents[0], s.shops[1]
	open := func(instance string) (net.Conn, error) {
		peer, _ := near.Cluster.Roster.Peer(beside.agent.Cluster.Self)
		conn, err := near.Cluster.Transport.Stream(t.Context(), peer)
		if err != nil {
			t.Fatal(err)
		}
		return conn, tunnel.Open(t.Context(), conn, instance)
	}
	conn, err := open(beside.id)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(time.Minute))
	if _, err := io.WriteString(conn, "GET / HTTP/1.0\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	if response, err := io.ReadAll(conn); err != nil || !strings.HasPrefix(string(response), "HTTP/1.0 200 OK\r\n") {
		t.Errorf("response %q, %v", response, err)
	}
	if conn, err := open("unknown"); err == nil {
		conn.Close()
		t.Error("a tunnel to an unknown instance was opened")
	}
}
