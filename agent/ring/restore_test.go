package ring

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"
)

// TestRestore_decidesAboutEachPart fails for a new part of the table that Restore does not
// handle.
func TestRestore_decidesAboutEachPart(t *testing.T) {
	t.Parallel()
	restored := []string{"Keys", "Settings", "Tokens", "Entries"}
	present := []string{"Epoch", "Cluster", "NextNum", "Members", "Order", "Slots", "protocol", "membersChanged", "metaChanged"}
	for _, f := range reflect.VisibleFields(reflect.TypeFor[Table]()) {
		if !slices.Contains(append(restored, present...), f.Name) {
			t.Errorf("Table.%s: restore it from snapshots in Draft.Restore, or keep the present value, and say so here", f.Name)
		}
	}
}

func TestRestore(t *testing.T) {
	t.Parallel()
	settings := Settings{Replicas: 2, MinCopies: 2, ReapAfter: time.Minute}
	old, newer, foreign := Key{ID: 1, Secret: [32]byte{1}}, Key{ID: 2, Secret: [32]byte{2}}, Key{ID: 1, Secret: [32]byte{3}}
	table := func(s Settings, keys []Key, tokens ...Token) *Table {
		d := NewDraft(&Table{})
		d.First([16]byte{7}, s, keys, []Candidacy{{ID: "a", Name: "a"}, {ID: "b", Name: "b"}})
		c := d.Change()
		c.Tokens = &tokens
		c.Entries = &[]Entry{{Kind: "route", Name: "shop", Options: fmt.Sprint(s.Replicas)}, {Kind: "route", Name: fmt.Sprint("of ", s.Replicas), Options: "{}"}}
		made, err := (&Table{}).Apply(c, 5)
		if err != nil {
			t.Fatal(err)
		}
		return made
	}
	const now = 1_000_000
	token := func(id byte, revoked bool) Token { return Token{ID: [8]byte{id}, Expires: now, Revoked: revoked} }
	present := table(settings, []Key{old, newer}, token(1, true), token(2, false))

	changed := settings
	changed.Replicas = 1
	expired := token(9, false)
	expired.Expires = 0
	saved := table(changed, []Key{foreign, old}, token(1, false), token(3, true), expired)
	restore := func(from, saved *Table) *Table {
		t.Helper()
		d := NewDraft(from)
		if err := d.Restore(saved, now); err != nil {
			t.Fatal(err)
		}
		made, err := from.Apply(d.Change(), from.Epoch+1)
		if err != nil {
			t.Fatal(err)
		}
		return made
	}
	got := restore(present, saved)
	if got.Settings != changed || !slices.Equal(got.Keys, []Key{foreign, old, newer}) {
		t.Errorf("settings %+v, keys %v", got.Settings, got.Keys)
	}
	if want := []Token{token(1, true), token(3, true), token(2, false)}; !slices.Equal(got.Tokens.List, want) {
		t.Errorf("tokens %v, want %v", got.Tokens.List, want)
	}
	if now := got.Entries.Present(); len(now) != 2 || now[0].Options != "1" || now[1].Name != "of 1" || len(got.Entries.List) != 5 {
		t.Errorf("entries %+v of %+v", now, got.Entries.List)
	}
	if !slices.Equal(got.Members, present.Members) || !reflect.DeepEqual(got.Slots, present.Slots) || got.Cluster != present.Cluster {
		t.Error("members, slots or cluster have changed")
	}
	d := NewDraft(got)
	if err := d.Restore(saved, now); err != nil || !d.Change().Empty() {
		t.Errorf("restored twice: %v, %+v", err, d.Change())
	}

	full := table(settings, make([]Key, MaxKeys))
	for i := range full.Keys {
		full.Keys[i].Secret = [32]byte{9, byte(i)}
	}
	d = NewDraft(present)
	if err := d.Restore(full, now); !errors.Is(err, ErrTooManyKeys) || !d.Change().Empty() {
		t.Errorf("too many keys: %v", err)
	}
}
