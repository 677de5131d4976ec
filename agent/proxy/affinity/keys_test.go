package affinity

import (
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/protocol/http1"
)

type oneSlot struct{}

func (oneSlot) KeySlot(string) uint16 { return 0 }

// One user's cookie never makes a rule, and what is kept of it is bounded.
func FuzzKeys(f *testing.F) {
	f.Add([]byte("connect.sid=s%3A0123456789abcdef.x; Path=/"), []byte("sess:0123456789abcdef"))
	f.Add([]byte("a=0123456789abcdef%"), []byte(""))
	f.Add([]byte("=;"), []byte("k"))
	f.Fuzz(func(t *testing.T, cookie, key []byte) {
		var r http1.Response
		r.Fields.Fields = []http1.Field{{Known: http1.SetCookie, Value: cookie}}
		k := NewKeys(oneSlot{})
		for range 3 {
			k.Sample("shop", &r, time.Now())
			k.Used(key)
		}
		s := k.state.Load()
		if len(s.rules) > 0 || len(s.samples) > 1 {
			t.Errorf("%d rules and %d samples", len(s.rules), len(s.samples))
		}
		for _, sample := range s.samples {
			if len(sample.id) < minKeyID || len(sample.id) > maxKeyID {
				t.Errorf("an id of %d bytes", len(sample.id))
			}
		}
	})
}
