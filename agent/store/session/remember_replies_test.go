package session

import (
	"bytes"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/store/session/keyvalue"
)

func TestApply_repliesYieldToAGrowingValueIfTheyCount(t *testing.T) {
	t.Parallel()
	const maxSize = 100 << 10
	// Its command has a value to put, and a reply.
	run := func(_ keyvalue.Key, args [][]byte, _ time.Time, out []byte) ([]byte, keyvalue.Change) {
		return append(out, args[1]...), keyvalue.Change{Put: true, Value: args[0]}
	}
	write := func(rec *Record, agent uint64, value, reply int) *Record {
		req := &Request{
			Kind: Run, ID: KeyID(0, []byte("k")), Op: Numbered(Serial{Entry: agent}), AutoOp: true,
			Commands: [][][]byte{{bytes.Repeat([]byte("v"), value), bytes.Repeat([]byte("r"), reply)}},
		}
		c, resp := Apply(rec, req, Env{MaxSize: maxSize, MayCreate: true, RepliesCount: true, Run: run, Left: Forever})
		if resp.Status != OK {
			t.Fatalf("a value of %d bytes: %s", value, resp.Error)
		}
		return c.Next
	}
	first := write(nil, 2, 10, 60<<10)
	if second := write(first, 4, 20<<10, 5); second.LargeReplies() != 60<<10 {
		t.Errorf("beside a value that leaves room, %d bytes of replies are kept", second.LargeReplies())
	}
	if second := write(first, 4, 90<<10, 5); second.LargeReplies() != 0 || len(second.Ops) != 2 {
		t.Errorf("beside a large value, %d bytes of replies are kept in %d operations", second.LargeReplies(), len(second.Ops))
	}
	if first.LargeReplies() != 60<<10 {
		t.Errorf("the committed record has %d bytes of replies", first.LargeReplies())
	}
}
