package session

import (
	"strings"
	"testing"
	"time"
)

func TestKeyID_roundTripAndSlot(t *testing.T) {
	t.Parallel()
	for key, slot := range map[string]int{ // the results of redis-server for CLUSTER KEYSLOT
		"": 0, "foo": 12182, "123456789": 12739, "{user1000}.following": 3443, "{user1000}.followers": 3443,
		"foo{}{bar}": 8363, "foo{{bar}}zap": 4015, "foo{bar}{zap}": 5061, "a\x00\xff:b": KeySlot("a\x00\xff:b"),
	} {
		if got := KeySlot(key); got != slot {
			t.Errorf("the key %q is in slot %d, want %d", key, got, slot)
		}
		id := KeyID(15, []byte(key))
		if space, k, ok := id.Key(); space != 15 || k != key || !ok || !id.Named() || id.Issued() {
			t.Errorf("%q has the key %q in space %d, %v", id, k, space, ok)
		}
		if h, ok := id.Slot(); !ok || int(h) != slot/16 {
			t.Errorf("%q is in slot %d, want %d", id, h, slot/16)
		}
	}
	for _, bad := range []ID{"key:", "key:1", "key:01:a", "key:-1:a", "key:x:a", ID("key:0:" + strings.Repeat("a", maxID))} {
		if _, _, ok := bad.Key(); ok {
			t.Errorf("%.40q passes for a key's id", bad)
		}
	}
}

func run(t *testing.T, rec *Record, left time.Duration, text ...string) (*Change, string) {
	t.Helper()
	req := &Request{Kind: Run, ID: KeyID(0, []byte("k"))}
	for _, line := range text {
		var args [][]byte
		for _, a := range strings.Fields(line) {
			args = append(args, []byte(a))
		}
		req.Commands = append(req.Commands, args)
	}
	env := roomy()
	env.Left, env.MaxAge, env.MayCreate = left, 24*time.Hour, true
	c, r := Apply(rec, req, env)
	if r.Status != OK {
		t.Fatalf("%q: %+v", text, r)
	}
	return c, string(r.Value)
}

// The same bytes with the same lifetime are a use of the session, not a change.
func TestRun_changesOnlyWhatDiffers(t *testing.T) {
	t.Parallel()
	c, reply := run(t, nil, 0, "SET k v EX 60")
	if reply != "+OK\r\n" || c == nil || c.Next == nil || c.Left != time.Minute || !c.Full {
		t.Fatalf("%q, %+v", reply, c)
	}
	rec := c.Next
	if c, _ = run(t, rec, 30*time.Second, "SET k v EX 60"); c == nil || c.Next != nil || c.Left != time.Minute {
		t.Errorf("the same SET changes %+v, want only the deadline", c)
	}
	if c, _ = run(t, rec, 30*time.Second, "SET k v KEEPTTL"); c != nil {
		t.Errorf("the same SET with KEEPTTL changes %+v", c)
	}
	if c, reply = run(t, rec, 30*time.Second, "SET k w NX EX 60"); c != nil || reply != "_\r\n" {
		t.Errorf("a refused SET NX changes %+v and replies %q", c, reply)
	}
	if c, _ = run(t, rec, 30*time.Second, "SET k w KEEPTTL"); c == nil || c.Full || c.Left != 30*time.Second {
		t.Errorf("SET with KEEPTTL: %+v", c)
	}
	if c, _ = run(t, rec, 30*time.Second, "SET k v EX 10"); c == nil || c.Next == nil || c.Next.TTL != 10*time.Second || c.Left != 10*time.Second {
		t.Errorf("a shorter life: %+v", c)
	}
	if c, reply = run(t, rec, 30*time.Second, "SET k w", "GET k", "DEL k"); reply != "+OK\r\n$1\r\nw\r\n:1\r\n" || !c.Next.Dead {
		t.Errorf("a transaction replies %q and leaves %+v", reply, c.Next)
	}
	if c, reply = run(t, nil, 0, "DEL k"); c != nil || reply != ":0\r\n" {
		t.Errorf("DEL of no key changes %+v and replies %q", c, reply)
	}
}

// There is no record whose deadline could move.
func TestRun_createsAndDeletesInOneTransaction(t *testing.T) {
	t.Parallel()
	created, _ := run(t, nil, 0, "SET k v")
	deleted, _ := run(t, created.Next, time.Minute, "DEL k")
	for _, rec := range []*Record{nil, deleted.Next} {
		if c, reply := run(t, rec, 0, "SET k v EX 60", "EXPIRE k 60", "DEL k"); c != nil || reply != "+OK\r\n:1\r\n:1\r\n" {
			t.Errorf("%q, %+v", reply, c)
		}
	}
}

// The replies to a transaction have to fit into a message, and into memory.
func TestRun_limitsReplies(t *testing.T) {
	t.Parallel()
	req := &Request{Kind: Run, ID: KeyID(0, []byte("k")), Commands: [][][]byte{{[]byte("SET"), []byte("k"), make([]byte, 1<<20-100)}}}
	for range 20 {
		req.Commands = append(req.Commands, [][]byte{[]byte("GET"), []byte("k")})
	}
	env := roomy()
	env.MaxAge = time.Hour
	if c, r := Apply(nil, req, env); c != nil || r.Status != TooLarge || r.Code != "reply_too_large" {
		t.Errorf("%+v, %s %s", c, r.Code, r.Error)
	}
	req.Commands = req.Commands[:7]
	if c, r := Apply(nil, req, env); c == nil || r.Status != OK || len(r.Value) < 5<<20 {
		t.Errorf("%+v, %s %s", c, r.Code, r.Error)
	}
}
