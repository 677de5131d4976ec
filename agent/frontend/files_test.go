package frontend

import (
	"testing"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/mesh/wire"
)

// allMembers is another name, since an embedded Members would hide its own method of that name.
type allMembers = Members

type presentMembers struct {
	allMembers
	ids map[member.ID]bool
}

func (m presentMembers) Peer(id member.ID) (wire.Peer, bool) { return wire.Peer{}, m.ids[id] }

func TestFilePeers_forgetsMembersThatHaveGone(t *testing.T) {
	t.Parallel()
	stays, goes, joins := member.ID("m1"), member.ID("m2"), member.ID("m3")
	present := map[member.ID]bool{stays: true, goes: true, joins: true}
	p := &filePeers{f: &Frontend{members: presentMembers{ids: present}}}
	before := p.callsTo(stays)
	p.callsTo(goes)
	delete(present, goes)
	p.callsTo(joins)
	if _, known := p.calls.Load(goes); known || p.callsTo(stays) != before {
		t.Errorf("the member that has gone is known: %t; the other one has its limit: %t", known, p.callsTo(stays) == before)
	}
}
