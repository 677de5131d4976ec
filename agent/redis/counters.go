package redis

import (
	"bytes"
	"context"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/rondel-project/rondel/agent/store/replicate/engine"
)

// counters are the numbers of INFO that CONFIG RESETSTAT resets.
type counters struct {
	received, refused, dropped uint64 // connections
	commands, input, output    uint64
	hits, misses               uint64
	expired, evicted           uint64
	rejected                   uint64
	overwritten, merged        uint64
}

// countLookup counts a command that has read a key.
func (s *Server) countLookup(found bool) {
	if found {
		s.hits.Add(1)
	} else {
		s.misses.Add(1)
	}
}

func (s *Server) counters(f *engine.Figures) counters {
	n := counters{
		received: s.received.Load(), refused: s.refused.Load(), commands: s.commands.Load(), hits: s.hits.Load(), misses: s.misses.Load(),
		expired: f.Expired, evicted: f.Evicted, overwritten: s.overwritten.Load(), merged: s.merged.Load(),
		input: s.input.Load(), output: s.output.Load(), dropped: s.dropped.Load(),
	}
	for _, count := range s.rejected.Counts() {
		n.rejected += count
	}
	return n
}

// rates are the commands and bytes of the last second.
type rates struct{ commands, input, output float64 }

// takeSamples notes the rates and the peak of memory each second, until ctx ends.
func (s *Server) takeSamples(ctx context.Context) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for before, since := (counters{}), s.started; ; {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		f, now := s.o.Sessions.Figures(), time.Now()
		n, seconds := s.counters(&f), now.Sub(since).Seconds()
		s.notePeak(f.Memory)
		s.rates.Store(&rates{float64(n.commands-before.commands) / seconds, float64(n.input-before.input) / seconds, float64(n.output-before.output) / seconds})
		before, since = n, now
	}
}

// notePeak returns the most memory that the sessions were seen to use, now included.
func (s *Server) notePeak(memory int64) int64 {
	for {
		peak := s.peak.Load()
		if memory <= peak || s.peak.CompareAndSwap(peak, memory) {
			return max(peak, memory)
		}
	}
}

// Scripts can invent error codes, so their number and length have limits.
const (
	maxErrorCodes = 128
	maxErrorCode  = 32
)

// errorCounts counts error replies by their code.
type errorCounts struct {
	mu     sync.Mutex // guards the following
	total  uint64
	byCode map[string]uint64
}

// count counts a reply if it is an error.
func (e *errorCounts) count(reply []byte) {
	if len(reply) > 0 && reply[0] == '-' {
		e.add(reply[1:])
	}
}

func (e *errorCounts) add(text []byte) {
	word, _, found := bytes.Cut(text[:min(len(text), maxErrorCode+1)], []byte(" "))
	code := string(word)
	if !found || code == "" || strings.Trim(code, "ABCDEFGHIJKLMNOPQRSTUVWXYZ") != "" { // a script's text may come from a session
		code = "ERR"
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.byCode == nil {
		e.byCode = map[string]uint64{}
	}
	if e.total++; e.byCode[code] > 0 || len(e.byCode) < maxErrorCodes {
		e.byCode[code]++
	}
}

func (e *errorCounts) counts() (total uint64, byCode map[string]uint64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.total, maps.Clone(e.byCode)
}

func (e *errorCounts) reset() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.total, e.byCode = 0, nil
}
