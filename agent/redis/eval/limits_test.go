package eval

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondel-project/rondel/agent/redis/command"
	"github.com/rondel-project/rondel/agent/redis/script"
	"github.com/rondel-project/rondel/agent/store/session"
)

// Nothing runs or compiles without a turn, not even for a moment, and short scripts do not wait for long ones.
func TestPerform_waitsForTurns(t *testing.T) {
	t.Parallel()
	longText := "return 1 --" + strings.Repeat("x", maxOwnerText)
	for _, x := range []struct {
		text   string
		isLong bool
	}{{"return 1", false}, {"for i = 1, 2e6 do end return 1", true}, {longText, true}} {
		synctest.Test(t, func(t *testing.T) {
			r := New(Options{Now: time.Now, Executor: NewExecutor(), Together: func() error { return errors.ErrUnsupported }, Library: new(script.Library)})
			r.brief.Turns, r.long.Turns = 1, 1
			endBrief, endLong := r.brief.Take(t.Context(), 0), r.long.Take(t.Context(), 0)
			replies := make(chan string, 1)
			go func() {
				e := command.OnKey([][]byte{[]byte("EVAL"), []byte(x.text + strings.Repeat(" ", int(runs.Add(1)))), []byte("0")}, nil)
				replies <- string(r.Perform(context.Background(), session.Request{Kind: session.Run, Commands: [][][]byte{e}}, Unknown).Value)
			}()
			if synctest.Wait(); len(replies) > 0 {
				t.Errorf("%.30s has run without a turn", x.text)
			}
			endBrief()
			if synctest.Wait(); (len(replies) == 0) != x.isLong {
				t.Errorf("%.30s has %d replies while the turns of long scripts are taken", x.text, len(replies))
			}
			endLong()
			if reply := <-replies; reply != ":1\r\n" {
				t.Errorf("%.30s: %q", x.text, reply)
			}
		})
	}
}

// runs makes each text new, since compiled ones are kept.
var runs atomic.Int32
