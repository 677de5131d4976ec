package wire

import (
	"io"
	"syscall"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
)

func TestEndings_prove(t *testing.T) {
	t.Parallel()
	p := Peer{ID: member.IDFromBytes([16]byte{1}), Boot: member.Boot{1}}
	for name, x := range map[string]struct {
		before func(*endings)
		reason Reason
		want   bool
	}{
		"closed, then refused":      {func(e *endings) { e.onEnd(p.ID, p.Boot, io.EOF) }, Refused, true},
		"another process answers":   {func(*endings) {}, WrongBoot, true},
		"only refused":              {func(*endings) {}, Refused, false},
		"reset by a firewall":       {func(e *endings) { e.onEnd(p.ID, p.Boot, syscall.ECONNRESET) }, Refused, false},
		"its predecessor has ended": {func(e *endings) { e.onEnd(p.ID, member.Boot{2}, io.EOF) }, Refused, false},
		"connected again since": {func(e *endings) {
			e.onEnd(p.ID, p.Boot, io.EOF)
			e.onConnect(p.ID)
		}, Refused, false},
		"closed long ago": {func(e *endings) {
			e.by = map[member.ID]ending{p.ID: {boot: p.Boot, closedAt: time.Now().Add(-2 * endedWithin)}}
		}, Refused, false},
	} {
		var e endings
		if x.before(&e); e.prove(p, x.reason) != x.want {
			t.Errorf("%s: want %v", name, x.want)
		}
	}
}
