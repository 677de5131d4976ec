package route

import (
	"strings"
	"testing"
)

func TestGuarded_hasWhatRulesSpellOut(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(*Route){
		"":                            func(r *Route) { r.Path, r.Respond.Status = "/open", 0 },
		"/Storage /Storage/private":   func(r *Route) { r.Path = "/Storage/private/" },
		"/app /app/Static /app/store": func(r *Route) { r.Pattern = `^/app/(Static|store)/[^/]+/secret` },
		"/up /up/a /up/b /ups":        func(r *Route) { r.Pattern = `^/ups$|^/up/[ab]` },
		"/media":                      func(r *Route) { r.Pattern = `(?i)/Media/.*` },
		"/data /data/keys /private":   func(r *Route) { r.Files.Root, r.Files.Hide = "/srv", Hide{"/data/keys/*.pem", "private", "*.yml"} },
		"/docs /docs/private /private": func(r *Route) {
			r.Path, r.Pattern, r.StripPrefix, r.Files.Root = "/docs", "^/docs/private", true, "/srv"
		},
	} {
		r := DefaultRoute("rule")
		r.Respond.Status = 403
		change(&r)
		site := NewTable([]Route{r}, nil).At(nil)
		if got := strings.Join(site.Guarded(), " "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
