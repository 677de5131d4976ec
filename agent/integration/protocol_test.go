package agent_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondel-project/rondel/agent/agenttest"
	"github.com/rondel-project/rondel/agent/mesh/member"
)

func TestProtocol_risesOnceAllMembersSpeakIt(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		c := agenttest.NewCluster(t, 3, agenttest.OnDisk(dir), agenttest.Protocol(member.OldestProtocol))
		raised := func() bool { return c.Member("m1").Sessions.View().Table.Speaks(member.NewestProtocol) }
		c.SetProtocol(member.NewestProtocol)
		for _, name := range []string{"m1", "m2"} {
			c.Stop(name)
			c.Restart(name, true)
			c.WaitHealthy(time.Minute)
		}
		c.Stop("m3")
		time.Sleep(20 * time.Second)
		if raised() {
			t.Fatal("the protocol has risen while an older member is away")
		}
		c.Restart("m3", true)
		c.Await("the newest protocol", time.Minute, raised)
		c.WaitHealthy(time.Minute)

		c.SetProtocol(member.OldestProtocol)
		late := c.Add()
		c.Await("the mismatch in the health of m4", time.Minute, func() bool {
			return strings.Contains(strings.Join(late.Status.Unready(), "; "), fmt.Sprintf("m4 speaks %d: upgrade m4", member.OldestProtocol))
		})
		if members := c.Member("m1").Peers(); len(members) != 3 {
			t.Errorf("the members are %v", members)
		}
	})
}
