package status

import (
	"errors"
	"testing"

	"github.com/rondel-project/rondel/agent/cluster/vip"
	"github.com/rondel-project/rondel/agent/internal/link"
	"github.com/rondel-project/rondel/agent/status/verdict"
)

func TestVirtualIPFinding_usersGetErrorsOnlyIfNoMemberCanHoldIt(t *testing.T) {
	t.Parallel()
	inUse, down := &link.InUseError{}, errors.New("eth0 is down")
	for name, c := range map[string]struct {
		state            vip.State
		reachesAll, want bool
	}{
		"cut off from the holder":         {vip.State{Unreached: true, Problem: inUse}, false, false},
		"only heartbeats are blocked":     {vip.State{Unreached: true, Problem: inUse}, true, false},
		"no announcement was due yet":     {vip.State{Problem: inUse}, true, false},
		"its own link is down":            {vip.State{Vacant: true, Problem: down}, false, false},
		"cut off, and it does not serve":  {vip.State{Vacant: true}, false, false},
		"another machine has the address": {vip.State{Vacant: true, Problem: inUse}, false, true},
		"no member can take it":           {vip.State{Vacant: true, Problem: down}, true, true},
		"no member serves":                {vip.State{Vacant: true}, true, true},
	} {
		v := verdict.Verdict{virtualIPFinding("web1", c.state, c.reachesAll)}
		if got := len(v.Errors()) > 0; got != c.want || len(v.Warnings()) != 1 {
			t.Errorf("%s: %+v", name, v)
		}
	}
}
