package cluster

import (
	"reflect"
	"testing"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/ring/leader"
)

func TestCommandRequest_carriesEveryCommand(t *testing.T) {
	t.Parallel()
	for _, command := range []command{
		leader.Drain{Num: 3, On: true}, leader.Rebalance{}, leader.Move{Slots: 7, From: 1, To: 2},
		leader.Stay{From: ring.Incarnation{Num: 1, Boot: member.NewBoot()}},
		leader.Set{From: ring.Settings{Replicas: 2}, To: ring.Settings{Replicas: 1, Disk: true}},
		leader.PutToken{Token: ring.Token{Name: "ops"}, Now: 5}, leader.Restore{Table: []byte{1}, Force: true},
		leader.PutEntries{From: 7, Entries: []ring.Entry{{Kind: "route", Name: "shop", Options: `{"host":"shop.example.com"}`}}},
		removePeer{"a"}, transferLeader{"b"},
	} {
		r, err := encodeCommand(command)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := r.decode(); err != nil || !reflect.DeepEqual(got, command) {
			t.Errorf("%+v arrives as %+v, %v", command, got, err)
		}
	}
	if _, err := (commandRequest{Kind: "Explode"}).decode(); err == nil {
		t.Error("an unknown command is accepted")
	}
}
