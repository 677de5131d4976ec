package cluster

import (
	"testing"

	"github.com/rondel-project/rondel/agent/mesh/gossip"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring/consensus"
)

func TestVotes(t *testing.T) {
	t.Parallel()
	list := []consensus.Server{{ID: "a", Voter: true}, {ID: "b"}}
	for id, want := range map[member.ID]bool{"a": true, "b": false, "c": false} {
		if got := votes(list, id); got != want {
			t.Errorf("votes(%s) = %v", id, got)
		}
		if got := listed(list, id); got != (id != "c") {
			t.Errorf("listed(%s) = %v", id, got)
		}
	}
}

func TestOtherVoter(t *testing.T) {
	t.Parallel()
	r := NewRoster("self")
	r.Set([]gossip.Member{
		{Meta: member.Meta{ID: "self"}, Status: member.Alive}, {Meta: member.Meta{ID: "alive"}, Status: member.Alive},
		{Meta: member.Meta{ID: "dead"}, Status: member.Failed},
	}, nil)
	for name, tc := range map[string]struct {
		list []consensus.Server
		want bool
	}{
		"alone":            {[]consensus.Server{{ID: "self", Voter: true}}, false},
		"one is dead":      {[]consensus.Server{{ID: "self", Voter: true}, {ID: "dead", Voter: true}}, false},
		"without a vote":   {[]consensus.Server{{ID: "self", Voter: true}, {ID: "alive"}}, false},
		"nobody knows him": {[]consensus.Server{{ID: "stranger", Voter: true}}, false},
		"here":             {[]consensus.Server{{ID: "self", Voter: true}, {ID: "alive", Voter: true}}, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if got := otherVoter(tc.list, "self", r); got != tc.want {
				t.Errorf("otherVoter = %v", got)
			}
		})
	}
}
