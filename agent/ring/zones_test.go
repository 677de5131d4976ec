package ring

import (
	"math/rand/v2"
	"testing"
)

// add lets member i join in a zone, and waits until the table rests.
func (w *world) add(i int, zone string) {
	w.t.Helper()
	d := NewDraft(w.table)
	if err := d.Join(candidacy(i)); err != nil {
		w.t.Fatal(err)
	}
	d.SetZone(candidacy(i).ID, zone)
	w.apply(d)
	w.work()
}

func TestZones_copiesAreSpreadWhateverTheJoinOrder(t *testing.T) {
	t.Parallel()
	for seed, layout := range []string{"aabbcc", "aabbcc", "aabbcc", "aabb", "aaabbcc", "aaaab", "aabbccdd"} {
		zones, size := []rune(layout), map[rune]int{}
		if seed > 0 {
			rand.New(rand.NewPCG(uint64(seed), 0)).Shuffle(len(zones), func(i, j int) { zones[i], zones[j] = zones[j], zones[i] })
		}
		copies := 3 - seed%2
		w := newWorld(t, 1, Settings{Replicas: uint8(copies - 1)})
		for i, zone := range zones {
			w.add(i+1, string(zone))
			size[zone]++
		}
		w.checkRest()
		for h := range w.table.Slots {
			in := map[string]bool{}
			for _, x := range w.table.Slots[h].InSync {
				in[w.table.Member(x.Num).Zone] = true
			}
			if len(in) != min(copies, len(size)) {
				t.Fatalf("%s: slot %d is in %v", string(zones), h, in)
			}
		}
		for i, num := range w.table.Order {
			next := w.table.Order[(i+1)%len(zones)]
			if 2*size['a'] <= len(zones) && w.table.Member(num).Zone == w.table.Member(next).Zone {
				t.Errorf("%s: neighbours share a zone in %v", string(zones), w.table.Order)
			}
		}
	}
}

func TestJoin_replacedMembersLeaveNoHomesBehind(t *testing.T) {
	t.Parallel()
	w := newWorld(t, 3, Settings{Replicas: 2})
	for i := 1; i <= 20; i++ {
		w.add(i+3, "")
		for _, n := range w.owners() {
			if n != Slots/4 {
				t.Fatalf("replacement %d: the living serve %v", i, w.owners())
			}
		}
		d := NewDraft(w.table)
		d.MarkDown(w.num(i))
		w.apply(d)
		w.work()
	}
}
