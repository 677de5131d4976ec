package redis

import (
	"maps"
	"testing"

	"github.com/rondel-project/rondel/agent/redis/rejected"
)

func TestWarnings_nameWhatAScriptHasUsed(t *testing.T) {
	t.Parallel()
	s, addr := serve(t, externalStore())
	c := dial(t, addr)
	c.send(encode("EVAL", "return redis.call('SORT', 'a')", "0") +
		encode("EVAL", "return redis.pcall('blpop', KEYS[1], 1)", "1", "jobs:1") +
		encode("EVAL_RO", "return redis.call('JSON.GET', 'a')", "0") +
		encode("EVAL", "return cmsgpack.pack(1)", "0") +
		"MULTI\n" + encode("EVAL", "return redis.call('select', 1)", "1", "user:1") + "EXEC\n")
	c.skip(8)
	got, want := map[string]uint64{}, map[string]uint64{
		"Rejected SORT in a script: it is not supported":                    1,
		`Rejected BLPOP in a script on "jobs:*": ` + string(rejected.Queue): 1,
		"Rejected an unknown command in a script: it is not supported":      1,
		"Rejected cmsgpack in a script: it is not supported":                1,
		`Rejected SELECT in a script on "user:*": it is not supported`:      1,
	}
	if s.AddWarnings(got); !maps.Equal(got, want) {
		t.Errorf("the warnings are %v", got)
	}
}
