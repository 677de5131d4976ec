package session

import "testing"

// Every key has a text that JSON carries, and that names no other key.
func FuzzID_Text(f *testing.F) {
	for _, key := range []string{"", "sess:1", "k\xff", "k%FF", "%:\xff/ +", "\ufffd", "\x00é"} {
		f.Add(key)
	}
	f.Fuzz(func(t *testing.T, key string) {
		id := KeyID(12, []byte(key))
		text := id.Text()
		if !IsText(text) || IDFromText(text) != id || IDFromText(string(id)) != id || IsText(key) && text != string(id) {
			t.Errorf("%q has the text %q, which names %q", id, text, IDFromText(text))
		}
		if other := IDFromText("key:" + key); !other.IsKey() {
			t.Errorf("%q names %q", "key:"+key, other)
		}
	})
}
