package sessions

import (
	"encoding/json"
	"testing"

	"github.com/rondel-project/rondel/agent/store/session"
)

func recode[T any](t *testing.T, from any) (to T) {
	t.Helper()
	text, err := json.Marshal(from)
	if err == nil {
		err = json.Unmarshal(text, &to)
	}
	if err != nil {
		t.Fatal(err)
	}
	return to
}

func TestListQuestion_keepsTheFilter(t *testing.T) {
	t.Parallel()
	f := session.Filter{Prefix: session.KeyPrefix, After: "\xff", Tally: true, BySlot: true, MayCut: true, Start: 70, End: 130}
	if got := recode[listQuestion](t, newListQuestion(f)).filter(); got != f {
		t.Errorf("%+v, want %+v", got, f)
	}
}
