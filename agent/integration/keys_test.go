package agent_test

import (
	"encoding/json"
	"errors"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/agenttest"
	"github.com/rondel-project/rondel/agent/store/session"
)

// A scan returns every key, from any member, whatever its batch size is.
func TestKeys_scan(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := agenttest.NewCluster(t, 3)
		want := map[session.ID]bool{}
		for i := range 100 {
			key := []byte{'k', 0xff, byte(i)}
			id := session.KeyID(0, key)
			want[id] = true
			set := &session.Request{Kind: session.Run, ID: id, Commands: [][][]byte{{[]byte("SET"), key, {}}}}
			if r := c.Members()[i%3].Agent.Sessions.Do(t.Context(), set); r.Status != session.OK {
				t.Fatalf("%+v", r)
			}
		}
		for _, m := range c.Members() {
			found := map[session.ID]bool{}
			f := session.Filter{Prefix: "key:0:", Limit: 7}
			for pages := 0; pages == 0 || f.Start != 0; pages++ {
				list, next, err := m.Agent.Sessions.Scan(t.Context(), f)
				if err != nil || pages > 100 || next != 0 && len(list) < 7 {
					t.Fatalf("page %d of %d keys: %v", pages, len(list), err)
				}
				for _, x := range list {
					found[x.ID] = true
				}
				f.Start = next
			}
			if !maps.Equal(found, want) {
				t.Errorf("%d keys were found, %d are there", len(found), len(want))
			}
		}
	})
}

// Operators see the sessions of Redis clients like all others, can move them to another
// cluster, and can delete them. Only Redis clients can change them.
func TestKeys_inTheAPI(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := agenttest.NewCluster(t, 3)
		a := c.Member("m1")
		id := session.KeyID(0, []byte("sess:a/b"))
		run := func(words ...string) string {
			req := &session.Request{Kind: session.Run, ID: id, Commands: [][][]byte{nil}}
			for _, w := range words {
				req.Commands[0] = append(req.Commands[0], []byte(w))
			}
			r := a.Agent.Sessions.Do(t.Context(), req)
			if r.Status != session.OK {
				t.Fatalf("%q: %+v", words, r)
			}
			return string(r.Value)
		}
		run("HSET", "sess:a/b", "text", `{"user":"ann"}`, "bytes", "\xff\x00")
		run("PEXPIRE", "sess:a/b", "600000")

		read := ok(t, "read", c.Member("m2").Read(string(id)))
		if read.Attr("text") != `"{\"user\":\"ann\"}"` || !strings.Contains(read.Attr("bytes"), `"Base64":"/wA="`) || !strings.Contains(string(read.Raw), `"TTL":"10m`) {
			t.Errorf("the API shows %s", read)
		}
		var list []struct{ ID, Group string }
		if l := a.Get("/v1/sessions?prefix=key:0:sess:"); json.Unmarshal(l.Raw, &list) != nil || len(list) != 1 || list[0].ID != string(id) || list[0].Group != "hash" {
			t.Errorf("the list is %s", l)
		}
		if p := a.Patch(string(id), attrs{"text": 1}); p.Status != 409 {
			t.Errorf("a change through the API: %s", p)
		}

		text := read.Raw
		c.Crash(c.Owner(string(id)))
		c.Await("a survivor has it", 5*time.Second, func() bool { return c.Members()[0].Read(string(id)).OK() })
		other := agenttest.NewCluster(t, 1).Members()[0]
		if r := other.Send("POST", "/v1/sessions/import", text, "Content-Type", "application/json"); !r.OK() {
			t.Fatalf("import: %s", r)
		}
		r := other.Agent.Sessions.Do(t.Context(), &session.Request{Kind: session.Get, ID: id})
		if r.Record == nil || string(r.Record.Attr("bytes").Value) != "\xff\x00" || string(r.Record.Attr("text").Value) != `{"user":"ann"}` {
			t.Errorf("after the import: %+v", r)
		}
		ok(t, "delete", other.Delete(string(id)))
	})
}

// An application may choose ids. The first change creates the session. After the session
// has ended, its id cannot be used again.
func TestOwnID(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := agenttest.NewCluster(t, 3)
		a, b := c.Member("m1"), c.Member("m2")
		const id = "app:0123456789abcdef"
		if r := a.Read(id); r.Status != 404 {
			t.Errorf("before the first change: %s", r)
		}
		ok(t, "create", a.Do("PUT", "/v1/sessions/"+id, map[string]any{"TTL": "7m", "Attributes": attrs{"user": "ann"}}))
		if r := b.Read(id); !strings.Contains(string(r.Raw), `"TTL":"7m`) {
			t.Errorf("the session's TTL is not that of its creation: %s", r)
		}
		ok(t, "change", b.Patch(id, attrs{"n": 1}))
		c.Crash(c.Owner(id))
		survivor := c.Members()[0]
		c.Await("a survivor has it", 5*time.Second, func() bool { return survivor.Read(id).Attr("n") == "1" })
		if r := survivor.Rotate(id); r.Status != 409 {
			t.Errorf("rotate: %s", r)
		}
		ok(t, "delete", survivor.Delete(id))
		if r := survivor.Put(id, attrs{"user": "ann"}); r.Status != 404 {
			t.Errorf("a late change: %s", r)
		}
		if r := survivor.Put("app:short", attrs{}); r.Status != 404 {
			t.Errorf("an id that can be guessed: %s", r)
		}
		if _, err := survivor.Agent.Sessions.View().Keys.Parse(id); !errors.Is(err, session.ErrForeignID) {
			t.Errorf("the proxy accepts the id from browsers: %v", err)
		}
	})
}
