package secret_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/rondel-project/rondel/agent/auth/secret"
)

func TestParse_readsWhatTextWrites(t *testing.T) {
	t.Parallel()
	s := secret.New()
	for _, text := range []string{s.Text(), strings.TrimRight(s.Text(), "="), " " + s.Text() + "\n"} {
		if got, err := secret.Parse(text); err != nil || got != s {
			t.Errorf("Parse(%q): %v", text, err)
		}
	}
	for _, text := range []string{"", "password", "c2hvcnQ=", strings.Repeat("A", 200), "no base64 at all, but long enough"} {
		if _, err := secret.Parse(text); err == nil {
			t.Errorf("Parse(%q) was accepted", text)
		}
	}
}

func TestSecret_keysDifferByPurposeAndSecret(t *testing.T) {
	t.Parallel()
	s, other := secret.New(), secret.New()
	if !bytes.Equal(s.Key("gossip", 32), s.Key("gossip", 32)) {
		t.Error("the same purpose gave two keys")
	}
	if bytes.Equal(s.Key("gossip", 32), s.Key("tokens", 32)) || bytes.Equal(s.Key("gossip", 32), other.Key("gossip", 32)) {
		t.Error("two purposes or two secrets share a key")
	}
}

func TestSecret_isNotPrinted(t *testing.T) {
	t.Parallel()
	s := secret.New()
	if text := fmt.Sprintf("%v %+v %#v %s", s, []secret.Secret{s}, s, s); strings.Contains(text, s.Text()) || strings.Count(text, "(hidden)") != 4 {
		t.Errorf("printed as %q", text)
	}
}

func TestOfUser_agentsThatStartTogetherShareOne(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "rondel")
	var all [8]secret.Secret
	var wg sync.WaitGroup
	for i := range all {
		wg.Go(func() {
			var err error
			if all[i], err = secret.OfUser(dir); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	for _, s := range all {
		if s != all[0] {
			t.Fatal("two agents got different secrets")
		}
	}
	files, err := os.ReadDir(dir)
	if err != nil || len(files) != 1 {
		t.Fatalf("%d files in the directory, %v: want the secret alone", len(files), err)
	}
	if info, err := files[0].Info(); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the secret's mode is %v, want 0600", info.Mode())
	}
}
