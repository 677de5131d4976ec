package balance

import "github.com/rondel-project/rondel/agent/proxy/route"

// evenMachines returns the number of machines with active instances if the route gives each of them
// the same share of clients, and 0 otherwise.
func (c *Candidates) evenMachines() int {
	if c.Route.Balance == route.Hash || c.Route.Balance == route.LeastLoad {
		return 0
	}
	for _, i := range c.Active {
		if first := c.Active[0]; i.Weight != first.Weight || len(c.ByMember[i.Member]) != len(c.ByMember[first.Member]) {
			return 0
		}
	}
	return len(c.ByMember)
}
