package frontend

import (
	"errors"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/proxy/affinity"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/replicate/engine"
	"github.com/rondel-project/rondel/agent/store/session"
)

// An id with a key that the cluster does not have is replaced, for example after the
// cluster was formed again. An agent that starts may not have all keys yet, also if it has
// the table of its last run: it accepts such ids.
func TestParseID_unknownKey(t *testing.T) {
	t.Parallel()
	old := session.NewKeyring([]ring.Key{{ID: 2}}).Mint(1, time.Now())
	keys := session.NewKeyring([]ring.Key{{ID: 1}})
	for name, c := range map[string]struct {
		view engine.View
		want error
	}{
		"no table yet":             {engine.View{}, affinity.ErrUnknownKey},
		"the table of an old run":  {engine.View{Keys: keys}, affinity.ErrUnknownKey},
		"a table with this run":    {engine.View{Keys: keys, Self: ring.Incarnation{Num: 1}}, affinity.ErrForeign},
		"its own key is there too": {engine.View{Keys: session.NewKeyring([]ring.Key{{ID: 1}, {ID: 2}}), Self: ring.Incarnation{Num: 1}}, nil},
	} {
		if _, _, err := parseID(&c.view, string(old)); !errors.Is(err, c.want) {
			t.Errorf("%s: %v, want %v", name, err, c.want)
		}
	}
}
