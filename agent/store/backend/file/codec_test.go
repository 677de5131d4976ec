package file

import (
	"bytes"
	"path/filepath"
	"testing"

	"github.com/rondel-project/rondel/agent/store/backend/backendtest"
	"github.com/rondel-project/rondel/agent/store/session"
)

// FuzzDecode reads any content under any name. What is accepted has exactly that name.
func FuzzDecode(f *testing.F) {
	s := backendtest.NewSession(backendtest.NewID(), session.Version{Gen: session.Gen{Epoch: 3, Detach: 1, Num: 7}, Ver: 4}, 20)
	s.Group, s.Principal = "shop", "ann"
	content, head := encode(s)
	x := state{id: s.ID, version: s.Version, labels: labels(s), deadline: s.Deadline.UnixMilli()}
	x.salt(content, head)
	f.Add(x.name(), content, false)
	f.Add(x.name()+writtenSuffix, content[:head], true)
	f.Add("a,1-1,dead,0000000000000000,-1", []byte{}, true)
	f.Fuzz(func(t *testing.T, name string, content []byte, fix bool) {
		x, ok := parseState(name)
		if !ok {
			return
		}
		if x.name() != name || filepath.Base(x.path()) != name {
			t.Fatalf("%q was read as %q", name, x.name())
		}
		if fix { // else nothing behind the sum is ever read
			for head := range min(len(content), 200) {
				if x.sum = x.sumOf(content[:head]); decodes(t, x, content) {
					break
				}
			}
		}
		decodes(t, x, content)
	})
}

func decodes(t *testing.T, x state, content []byte) bool {
	before := bytes.Clone(content)
	s, err := decode(x, content, true)
	if !bytes.Equal(before, content) {
		t.Fatal("decoding changed the content")
	}
	if err != nil {
		return false
	}
	if again, _ := encode(s); len(again) > len(content) {
		t.Fatalf("%d bytes were read as a session of %d", len(content), len(again))
	}
	return true
}
