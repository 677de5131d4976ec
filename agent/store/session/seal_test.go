package session

import (
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/ring"
)

func TestSeal_outlastsARestoreThatAddsKeys(t *testing.T) {
	t.Parallel()
	own, saved := ring.Key{ID: 1, Secret: [32]byte{1}}, ring.Key{ID: 1, Secret: [32]byte{2}}
	before := NewKeyring([]ring.Key{own})
	id := before.WithSeals().Mint(ring.Slots-1, time.Now())
	seal := before.Seal(id, "shop")
	if seal == "" || seal == before.Seal(id, "blog") || before.Seal(before.Mint(1, time.Now()), "shop") != "" {
		t.Errorf("the seal is %q", seal)
	}
	for _, keys := range [][]ring.Key{{saved, own}, {own, saved}} {
		after := NewKeyring(keys)
		if p, err := after.Parse(string(id)); err != nil || p.Slot != ring.Slots-1 || after.Seal(id, "shop") != seal {
			t.Errorf("%+v %v, or another seal", p, err)
		}
	}
}

func FuzzIsRequestKey(f *testing.F) {
	keys, others := NewKeyring([]ring.Key{{Secret: [32]byte{1}}}), NewKeyring([]ring.Key{{Secret: [32]byte{2}}})
	var own, foreign RequestKey
	keys.NewRequestKey(&own)
	others.NewRequestKey(&foreign)
	for _, seed := range []string{string(own[:]), string(foreign[:]), string(own[2:]), "", strings.Repeat("0", 32)} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if NewKeyring(nil).IsRequestKey(text) || keys.IsRequestKey(text) && others.IsRequestKey(text) || !keys.IsRequestKey(string(own[:])) {
			t.Error("a key is valid elsewhere than at its own cluster")
		}
	})
}
