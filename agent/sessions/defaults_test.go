package sessions

import (
	"testing"

	"github.com/rondel-project/rondel/agent/catalog/load"
	"github.com/rondel-project/rondel/agent/config"
)

// Sessions can use the configured share of this machine's memory.
func TestDefaults_memoryOfSessions(t *testing.T) {
	t.Parallel()
	loaded, err := config.Load(config.Options{Flags: []config.Setting{{Option: "dev", Value: "true", Flag: "-dev"}}, Host: config.Host{Name: "a"}})
	if err != nil {
		t.Fatal(err)
	}
	cfg := loaded.Runtime
	for text, want := range map[config.MemoryLimit]int64{cfg.Session.MaxMemory: load.Memory() / 4, "10%": load.Memory() / 10, "64MiB": 64 << 20} {
		cfg.Session.MaxMemory = text
		if got := defaults(cfg).MaxMemory; got < want*99/100 || got > want {
			t.Errorf("%s: %d bytes, want %d", text, got, want)
		}
	}
}
