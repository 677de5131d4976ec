package sessions

import (
	"encoding/json"
	"testing"

	"github.com/rondel-project/rondel/agent/store/session"
)

// releasedQuestion has the fields that agents of Protocol4 read differently.
type releasedQuestion struct {
	Start, End int // buckets
	Tally      bool
}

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

func TestListQuestion_isUnderstoodByBothProtocols(t *testing.T) {
	t.Parallel()
	f := session.Filter{Prefix: session.KeyPrefix, After: "\xff", Tally: true, BySlot: true, MayCut: true, Start: 70, End: 130}
	if got := recode[listQuestion](t, newListQuestion(f)).filter(); got != f {
		t.Errorf("%+v, want %+v", got, f)
	}
	if got, want := recode[releasedQuestion](t, newListQuestion(f)), (releasedQuestion{2, 5, false}); got != want {
		t.Errorf("to Protocol4: %+v, want %+v", got, want)
	}
	if got, want := recode[listQuestion](t, releasedQuestion{2, 5, true}).filter(), (session.Filter{Start: 64, End: 160, Tally: true}); got != want {
		t.Errorf("from Protocol4: %+v, want %+v", got, want)
	}
}
