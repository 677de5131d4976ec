package entries

import (
	"errors"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/internal/fault"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

func TestFirstUnknown(t *testing.T) {
	t.Parallel()
	for options, want := range map[string]string{
		`{"exact": false}`:                "exact",
		`{"files": {"try": ["/a"]}}`:      "files.try",
		`{"when": {"method": ["GET"]}}`:   "when.method",
		`{"files": {"root": "/a"}}`:       "",
		`{"rewrite": "/a/{rest}"}`:        "",
		`{"try": ["a"], "files": "/try"}`: "",
	} {
		entry := config.Entry{Kind: config.KindRoute, Options: []byte(options)}
		if got := firstUnknown(entry, []string{"exact", "files.try", "when.method"}); got != want {
			t.Errorf("%s: %q, want %q", options, got, want)
		}
		if err := checkOptions([]string{"exact", "files.try", "when.method"}, entry); errors.Is(err, fault.ErrConflict) != (want != "") {
			t.Errorf("%s: %v", options, err)
		}
		if got := firstUnknown(entry, route.OptionsBeyond(member.NewestProtocol)); got != "" {
			t.Errorf("%s: the newest agents do not know %s", options, got)
		}
	}
}

func TestCheckOptions_aNewValueOfAReleasedOption(t *testing.T) {
	t.Parallel()
	for prefer, isNew := range map[string]bool{"any": false, "local": false, "zone": true} {
		entry, err := config.CheckEntry(config.Entry{Kind: config.KindRoute, Name: "shop", Options: []byte(`{"prefer": "` + prefer + `"}`)})
		if err != nil {
			t.Fatal(err)
		}
		err = checkOptions(route.OptionsBeyond(member.Protocol6), entry)
		if (err != nil) != isNew || isNew && !strings.Contains(err.Error(), `route shop: prefer = "zone" needs all agents to be upgraded`) {
			t.Errorf("%s: %v", prefer, err)
		}
		if err := checkOptions(route.OptionsBeyond(member.Protocol7), entry); err != nil {
			t.Errorf("%s after the upgrade: %v", prefer, err)
		}
	}
}
