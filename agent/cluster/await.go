package cluster

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
)

// AwaitsSaved says whose saved sessions this agent waits for after its start, before it serves any. It returns "" if
// it does not wait.
func (c *Cluster) AwaitsSaved() string {
	members, left := c.Sessions.Awaited()
	if left == 0 {
		return ""
	}
	var names []string
	for _, num := range members {
		if m := c.Sessions.View().Table.Member(num); m != nil && !c.isRunning(m.ID) {
			names = append(names, m.Name)
		}
	}
	left = max(left.Round(time.Second), time.Second)
	if len(names) == 0 {
		return fmt.Sprintf("this agent awaits the sessions of the other members, which are running: it serves once they have a leader, in %v at the latest", left)
	}
	slices.SortFunc(names, member.CompareNames)
	return fmt.Sprintf("this agent awaits the sessions that %s may have saved: it serves when those are back, in %v at the latest", strings.Join(names, ", "), left)
}

func (c *Cluster) isRunning(id member.ID) bool {
	m, ok := c.Roster.Member(id)
	return ok && m.IsPresent()
}
