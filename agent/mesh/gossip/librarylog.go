package gossip

import (
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/internal/throttle"
)

// libraryLog logs memberlist's messages. Repeated ones are logged once a minute.
type libraryLog struct {
	log   hclog.Logger
	kinds *throttle.Kinds
	slack func() time.Duration
}

// libraryLevels has the levels of the library's prefixes. This package logs the events
// itself, so the library's infos are not needed.
var libraryLevels = []struct {
	prefix string
	level  hclog.Level
}{
	{"[ERR] ", hclog.Warn}, {"[ERROR] ", hclog.Warn}, {"[WARN] ", hclog.Warn},
	{"[INFO] ", hclog.Debug}, {"[DEBUG] ", hclog.Trace},
}

// Write logs one line.
func (l libraryLog) Write(p []byte) (int, error) {
	line := strings.TrimSpace(string(p))
	level := hclog.Debug
	for _, v := range libraryLevels {
		if rest, ok := strings.CutPrefix(line, v.prefix); ok {
			line, level = rest, v.level
			break
		}
	}
	line = strings.TrimPrefix(line, "memberlist: ")
	if name, ok := between(line, "Was able to connect to ", " over TCP but UDP probes failed"); ok {
		if l.slack() > 0 { // it may only have been late
			return len(p), nil
		}
		l.kinds.Log(l.log, hclog.Warn, "udp "+name, "member responds over tcp but not over udp: is udp blocked between the two", "member", name)
		return len(p), nil
	}
	if level < hclog.Warn || strings.HasPrefix(line, "Refuting an alive message") { // as after each quick restart
		l.log.Log(min(level, hclog.Debug), "memberlist", "detail", line)
		return len(p), nil
	}
	l.kinds.Log(l.log, level, kindOf(line), "memberlist", "detail", line)
	return len(p), nil
}

func between(s, before, after string) (string, bool) {
	s, ok := strings.CutPrefix(s, before)
	if !ok {
		return "", false
	}
	return strings.CutSuffix(cutFrom(s, after), after)
}

// cutFrom drops what follows the first sep, keeping sep.
func cutFrom(s, sep string) string {
	if i := strings.Index(s, sep); i >= 0 {
		return s[:i+len(sep)]
	}
	return s
}

// kindOf removes from a line what differs between two messages of one kind: the port of a
// peer, counts and durations. It keeps addresses, except for those of packets, which may be
// forged.
func kindOf(line string) string {
	line = cutFrom(cutFrom(line, "Decrypt packet failed"), "UDP packet too short")
	var b strings.Builder
	for i := 0; i < len(line); i++ {
		c := line[i]
		if c >= '0' && c <= '9' && (i == 0 || line[i-1] == ':' || line[i-1] == ' ' || line[i-1] == '(') {
			j := i
			for j < len(line) && line[j] >= '0' && line[j] <= '9' {
				j++
			}
			if j < len(line) && line[j] == '.' && j+1 < len(line) && line[j+1] >= '0' && line[j+1] <= '9' {
				b.WriteByte(c) // part of an address or a fraction
				continue
			}
			b.WriteByte('#')
			i = j - 1
			continue
		}
		b.WriteByte(c)
	}
	return b.String()
}
