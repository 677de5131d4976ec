package dispatch

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/internal/contain"
	"github.com/rondel-project/rondel/agent/internal/contain/containtest"
)

func TestConn_panicClosesOneConnection(t *testing.T) {
	t.Parallel()
	inBoth(t, func(t *testing.T, prepare func(*Dispatcher)) {
		containtest.Expect(t, contain.API)
		s := newSite(t, &operations{response: func(c *Conn, path string) {
			if path == prefix+"bad" {
				panic("injected")
			}
			c.Reply(http.StatusOK, nil, []byte(path))
		}}, func(http.ResponseWriter, *http.Request) { t.Error("net/http runs the operation again") }, prepare)
		for range 2 {
			c := s.dial()
			if _, err := io.WriteString(c, get(prefix+"good")+get(prefix+"bad")); err != nil {
				t.Fatal(err)
			}
			if got, err := io.ReadAll(c); err != nil || !strings.HasSuffix(string(got), "good") {
				t.Fatalf("%q, %v; want one response and the end", got, err)
			}
		}
		waitFor(t, "release of the connections", func() bool { return len(s.all()) == 0 })
	})
}
