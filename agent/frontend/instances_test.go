package frontend

import (
	"maps"
	"slices"
	"testing"

	"github.com/rondel-project/rondel/agent/catalog"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
)

// When an agent drains, its instances get no new clients if other instances can take them.
// Backup instances count only if all others are unavailable.
func TestDrainsWithMember(t *testing.T) {
	t.Parallel()
	at := func(m string, change ...func(*catalog.Instance)) catalog.Instance {
		i := catalog.Instance{Member: member.ID(m), Weight: 100, Health: catalog.Passing}
		for _, f := range change {
			f(&i)
		}
		return i
	}
	backup := func(i *catalog.Instance) { i.Backup = true }
	down := func(i *catalog.Instance) { i.Health = catalog.Critical }
	for name, c := range map[string]struct {
		list []catalog.Instance // m1 and m2 drain
		want string             // one character for each instance; "-": takes no new clients
	}{
		"another is elsewhere":        {[]catalog.Instance{at("m1"), at("m3")}, "-+"},
		"all of it is there":          {[]catalog.Instance{at("m1"), at("m2")}, "++"},
		"the other is down":           {[]catalog.Instance{at("m1"), at("m3", down)}, "++"},
		"a backup is elsewhere":       {[]catalog.Instance{at("m1"), at("m3", backup)}, "++"},
		"backups here and there":      {[]catalog.Instance{at("m1"), at("m2", backup), at("m3", backup)}, "+-+"},
		"a backup drains, others not": {[]catalog.Instance{at("m1", backup), at("m3")}, "-+"},
	} {
		leaves := drainsWithMember(c.list, map[member.ID]bool{"m1": true, "m2": true})
		got := ""
		for _, i := range c.list {
			if leaves(i) {
				got += "-"
			} else {
				got += "+"
			}
		}
		if got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestAvoidSick_leavesAServiceItsLastInstance(t *testing.T) {
	t.Parallel()
	sound := catalog.Instance{Member: "m2", Weight: 100, Health: catalog.Passing}
	for name, c := range map[string]struct {
		change func(*catalog.Instance)
		avoids bool
	}{
		"another is healthy":      {func(*catalog.Instance) {}, true},
		"a backup is healthy":     {func(i *catalog.Instance) { i.Backup = true }, true},
		"the other fails":         {func(i *catalog.Instance) { i.Health = catalog.Critical }, false},
		"the other is taken out":  {func(i *catalog.Instance) { i.Maintenance = true }, false},
		"the other is beside it":  {func(i *catalog.Instance) { i.Member = "m1" }, false},
		"the other's agent waits": {func(i *catalog.Instance) { i.Member = "barred" }, false},
	} {
		list := []catalog.Instance{sound, sound}
		list[0].Member = "m1"
		c.change(&list[1])
		got := avoidSick(list, map[member.ID]bool{"m1": true}, func(m member.ID) bool { return m == "barred" })
		if avoids := got[0].Health == catalog.Critical; avoids != c.avoids || list[0].Health != catalog.Passing {
			t.Errorf("%s: avoided is %v, and the catalog has %v", name, avoids, list[0].Health)
		}
	}
}

func TestMembersInZone(t *testing.T) {
	t.Parallel()
	table := &ring.Table{Members: []ring.Member{{ID: "m1"}, {ID: "m2", Zone: "a"}, {ID: "m3", Zone: "b"}, {ID: "m4"}}}
	for zone, want := range map[string][]member.ID{"": nil, "a": {"m1", "m2"}, "c": {"m1"}} {
		if got := slices.Sorted(maps.Keys(membersInZone(table, "m1", zone))); !slices.Equal(got, want) {
			t.Errorf("zone %q: %v, want %v", zone, got, want)
		}
	}
	before := memberStates{inZone: membersInZone(table, "m1", "a")}
	table.Members[2].Zone = "a"
	if before.equal(memberStates{inZone: membersInZone(table, "m1", "a")}) {
		t.Error("the proxy is not told that a member has changed its zone")
	}
}
