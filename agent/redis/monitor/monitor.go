package monitor

import (
	"encoding/hex"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondel-project/rondel/agent/redis/command"
	"github.com/rondel-project/rondel/agent/redis/pubsub"
)

// Monitors are the clients that have sent MONITOR. The zero value may be used from any goroutine.
type Monitors struct {
	count atomic.Int32
	all   sync.Map // of pubsub.Subscriber
}

// Add adds a client.
func (m *Monitors) Add(s pubsub.Subscriber) {
	if _, was := m.all.Swap(s, nil); !was {
		m.count.Add(1)
	}
}

// Remove removes a client if it was added.
func (m *Monitors) Remove(s pubsub.Subscriber) {
	if _, was := m.all.LoadAndDelete(s); was {
		m.count.Add(-1)
	}
}

// Any reports whether there is a client.
func (m *Monitors) Any() bool { return m.count.Load() > 0 }

// Show shows a command that the client at an address has sent.
func (m *Monitors) Show(db int, from string, args [][]byte) {
	if len(args) == 0 || command.IsWord(args[0], "MONITOR") {
		return
	}
	now := time.Now()
	line := fmt.Appendf(nil, "%d.%06d [%d %s]", now.Unix(), now.Nanosecond()/1000, db, from)
	name, hide := strings.ToLower(string(args[0])), false
	for _, a := range args {
		if hide {
			a = []byte("(redacted)")
		}
		line = appendQuoted(append(line, ' '), a)
		hide = hide || name == "auth" || name == "acl" || name == "migrate" || name == "hello" && command.IsWord(a, "AUTH")
	}
	for s := range m.all.Range {
		s.(pubsub.Subscriber).Deliver("", pubsub.Message{Data: line, Others: max(int(m.count.Load())-1, 0)})
	}
}

// appendQuoted quotes an argument as Redis does.
func appendQuoted(out, arg []byte) []byte {
	out = append(out, '"')
	for _, b := range arg {
		if i := strings.IndexByte("\\\"\n\r\t\a\b", b); i >= 0 {
			out = append(out, '\\', `\"nrtab`[i])
		} else if b < ' ' || b > '~' {
			out = hex.AppendEncode(append(out, `\x`...), []byte{b})
		} else {
			out = append(out, b)
		}
	}
	return append(out, '"')
}
