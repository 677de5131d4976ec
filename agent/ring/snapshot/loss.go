package snapshot

import (
	"encoding/json"
	"errors"

	"github.com/rondel-project/rondel/agent/ring"
)

// Losses says what restoring f can destroy in a cluster whose present state is now.
func (f File) Losses(now File) (losses []string, err error) {
	saved, err1 := ring.DecodeTable(f.Table)
	present, err2 := ring.DecodeTable(now.Table)
	if err := errors.Join(err1, err2); err != nil {
		return nil, err
	}
	if len(saved.Keys) > 0 && len(present.Keys) > 0 && saved.Keys[0] != present.Keys[0] { // names are hashed with the first
		losses = append(losses, "sessions that `sticky.learn` has learned in this cluster are lost")
	}
	if limitsOf(saved) != limitsOf(present) {
		losses = append(losses, "the snapshot has other limits (session.max_count, session.max_memory), and sessions above them are evicted")
	}
	return losses, nil
}

// limitsOf returns the options above which sessions are evicted, as they were written.
func limitsOf(t *ring.Table) string {
	entry, _ := t.Entries.Find("session", "global")
	var options map[string]json.RawMessage
	_ = json.Unmarshal([]byte(entry.Options), &options) // without the entry there are none
	return string(options["max_count"]) + " " + string(options["max_memory"])
}
