package datadir

import (
	"testing"

	"github.com/rondel-project/rondel/agent/mesh/member"
)

func FuzzParseFormat(f *testing.F) {
	for _, seed := range []string{"2\n", "3\r\n", "259\nmore", "0", "", "three"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if p, err := parseFormat(text); err == nil && (p < member.Protocol2 || p > member.NewestProtocol) {
			t.Errorf("%q is accepted as format %d", text, p)
		}
	})
}
