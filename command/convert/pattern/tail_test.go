package pattern

import "testing"

func TestLeadOfTail(t *testing.T) {
	for source, want := range map[string]string{
		`^/a/(.+\.php)$`:       "/a/",
		`^/a(/.+\.php)$`:       "/a",
		`^/a/(.+\.php$)`:       "/a/",
		`^/a/(.*)`:             "/a/",
		`^/a/(.+\.(php|pl))$`:  "/a/",
		`(?i)^/App/(.+\.php)$`: "/app/",
		`/a/(.+\.php)$`:        "",
		`^/a/(.+\.php)`:        "",
		`^/a/(.*?)`:            "",
		`^/a/(.+)\.php$`:       "",
		`^/a/(.+\.php)(/.*)?$`: "",
		`^/a/(.+\.php)?$`:      "",
		`^/[ab]/(.+\.php)$`:    "",
		`^/a/(.*)$|^/b/`:       "",
	} {
		p, err := FromPCRE(source, false)
		if err != nil {
			t.Fatal(source, err)
		}
		if got := p.LeadOfTail(); got != want {
			t.Errorf("%s has %q, want %q", source, got, want)
		}
	}
}
