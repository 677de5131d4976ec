package e2e

import (
	"syscall"
	"testing"

	"github.com/rondel-project/rondel/agent/store/backend/sqltest"
)

// With sessions in a database, no acknowledged write is lost when an agent is killed, when
// the database is, or when all agents are.
func TestStores_database(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"postgres", "mysql"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			sqltest.Need(t, kind)
			server, err := sqltest.Start(kind)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(server.Close)
			dsn, err := server.Database("shop")
			if err != nil {
				t.Fatal(err)
			}
			c := newCluster(t, withConfig(t, "session {\n  backend = \"sql\"\n  sql {\n    dsn = \""+dsn+"\"\n  }\n}\n"))
			a := &acked{value: map[string]int{}}
			stop := c.writeOn(t, a)
			a.awaitMore(t, 50)
			c[1].kill(t)
			a.awaitMore(t, 50)
			server.Kill()
			if err := server.Run(); err != nil {
				t.Fatal(err)
			}
			a.awaitMore(t, 50)
			stop()
			c.without(c[1]).killAll(t)
			server.Kill()
			for _, n := range c {
				n.start(t)
				n.logs(t, "waiting for the store of sessions")
			}
			if c[0].signal(t, syscall.SIGTERM); !c[0].Run.State().Success() {
				t.Errorf("SIGTERM ended an agent that waits with %v, want exit code 0", c[0].Run.State())
			}
			c[0].start(t)
			if err := server.Run(); err != nil {
				t.Fatal(err)
			}
			c.whole(t)
			c.holds(t, a.promised())
		})
	}
}
