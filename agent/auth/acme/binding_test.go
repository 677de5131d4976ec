package acme_test

import (
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/auth/acme"
	"github.com/rondel-project/rondel/agent/auth/acmetest"
)

func TestManager_bindsAnExternalAccount(t *testing.T) {
	t.Parallel()
	const key = "c2l4dGVlbiBvciBtb3JlIHJhbmRvbSBieXRlcyBoZXJl"
	a, dir := acmetest.StartWithBinding(t, "shop", key), t.TempDir()
	s := start(t, a, func(*acme.Options) {})
	s.await(t, "the options are named", func() bool { return strings.Contains(s.log.String(), "eab_key_id") })
	s.stop()
	// The second start finds the stored account, although the CA would reject its binding.
	for _, id := range []string{"shop", "spent"} {
		s := startOpen(t, a, func(o *acme.Options) {
			o.Hosts, o.Dir, o.EABKeyID, o.EABKey = []string{id + ".example.com"}, dir, id, key
		})
		s.await(t, "a certificate", func() bool { return len(s.certificates()) == 1 })
		s.stop()
	}
}
