package gossip

import (
	"testing"

	"github.com/rondel-project/rondel/agent/mesh/member"
)

func TestProtocolConflict(t *testing.T) {
	t.Parallel()
	speaks := func(oldest, newest member.Protocol) member.Meta {
		return member.Meta{Cluster: [16]byte{1}, Protocols: member.Protocols{Min: oldest, Max: newest}}
	}
	unjoined := member.Meta{Protocols: member.Protocols{Min: 5, Max: 5}}
	for name, tc := range map[string]struct {
		a, b member.Meta
		want string
	}{
		"the other has just started": {speaks(5, 5), speaks(4, 5), ""},
		"before the next switch":     {speaks(5, 5), speaks(5, 6), ""},
		"after the next switch":      {speaks(5, 5), speaks(6, 6), "a speaks protocol 5, b speaks 6: upgrade a"},
		"the other is too old":       {speaks(5, 5), speaks(2, 4), "a speaks protocol 5, b speaks 2 to 4: upgrade b. " + UpgradeWays},
		"a new member is too early":  {unjoined, speaks(4, 5), "a speaks protocol 5, b speaks 4: upgrade b. " + UpgradeWays},
	} {
		g := &Gossip{opts: Options{Name: "a"}, meta: tc.a}
		if got := g.protocolConflictLocked("b", tc.b); got != tc.want {
			t.Errorf("%s: %q, want %q", name, got, tc.want)
		}
	}
}
