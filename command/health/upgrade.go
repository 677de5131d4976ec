package health

import (
	"strconv"

	"github.com/rondel-project/rondel/api"
)

// notUpgraded returns the members that speak an older protocol than another member.
func notUpgraded(members []api.Member) (names []string) {
	newest := 0
	for _, m := range members {
		newest = max(newest, protocol(m))
	}
	for _, m := range members {
		if p := protocol(m); p != 0 && p < newest {
			names = append(names, m.Name)
		}
	}
	return names
}

// protocol returns the newest protocol of a member, or 0 if that is unknown or it has left.
func protocol(m api.Member) int {
	p, err := strconv.Atoi(m.Tags["protocol"])
	if err != nil || m.Status == "left" {
		return 0
	}
	return p
}
