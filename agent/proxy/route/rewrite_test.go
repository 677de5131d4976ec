package route

import (
	"net/url"
	"strings"
	"testing"
)

func TestRest_isEscapedForItsPlace(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct{ template, target, want string }{
		{"/doku.php?id={rest}", "/old/wiki:a%20b%26c=d/e?do=edit&ID=x", "/doku.php?id=wiki%3Aa+b%26c%3Dd%2Fe&do=edit"},
		{"/new/{rest}", "/old/a%3Fb%23c%25?x=1", "/new/a%3Fb%23c%25?x=1"},
		{"/new/{rest}", "/old", "/new/"},
		{"/new{rest}", "/old/a/", "/new/a/"},
		{"/new{rest}", "/old/", "/new"},
		{"/{rest}", "/old//evil.test/%5Cx", "/evil.test/%5Cx"},
		{"/user-{rest}", "/old/7", "/user-7"},
		{"/{rest}/x", "/old", "/x"},
		{"/{rest}.html", "/%6fld/x/../a%0d%0a", "/a%0D%0A.html"},
		{"/{rest}", "/old/%7Btarget%7D", "/%7Btarget%7D"},
	} {
		path, query, _ := strings.Cut(tc.target, "?")
		parts := PartsOf([]byte(path), "/old")
		if got, redirect := Target(tc.template, parts, query), redirect(tc.template, tc.target, parts); string(got) != tc.want || redirect != tc.want {
			t.Errorf("%+v: got %s, and the redirect %s", tc, got, redirect)
		}
	}
	if got := Target("/doku.php?id={rest}&fixed=", Parts{}, "id=start&fixed=1"); string(got) != "/doku.php?fixed=&id=start" {
		t.Errorf("without a rest: %s", got)
	}
	if got := redirect("https://new.test{rest}#top", "/old/@evil.test?a=1", Parts{Rest: "@evil.test"}); got != "https://new.test/@evil.test?a=1#top" {
		t.Errorf("got %s", got)
	}
}

func TestRest_cannotChooseTheHost(t *testing.T) {
	t.Parallel()
	for _, location := range []string{"{rest}", "//{rest}", "https://{rest}", "https:{rest}", "/{rest}{target}", "/{other}", "{1}", "//{1}.a.test", "https://www.{1}/", "https:{path}", "/{path}{target}", "/a?{query}&b"} {
		reported := false
		if checkLocation(location, func(string, any, string) { reported = true }, ""); !reported {
			t.Errorf("%s is accepted", location)
		}
	}
}

func FuzzRewritten(f *testing.F) {
	f.Add("a/%2e%2e/%2e%2e/b", "id=1&x;id=2")
	f.Add("%2F%5C%00%0a%23%3f", "")
	f.Fuzz(func(t *testing.T, path, query string) {
		if strings.ContainsFunc(query, func(r rune) bool { return r <= ' ' || r == '#' || r == 0x7f }) {
			return // the request's parser rejects it
		}
		parts := PartsOf([]byte("/"+path), "")
		rest, target := parts.Rest, Target("/in/{rest}?id={rest}", parts, query)
		u, err := url.ParseRequestURI(string(target))
		if err != nil || u.Path != "/in/"+rest || Climbs([]byte(u.EscapedPath())) || rest != "" && len(u.Query()["id"]) > 1 {
			t.Errorf("%q and %q become %q: %v", path, query, target, err)
		}
	})
}
