package route

import "testing"

func TestLocationFor_escapesTheTargetForItsPlace(t *testing.T) {
	t.Parallel()
	const target, escaped = "/a%20b+c?x=1&next=//o.test", "%2Fa%2520b%2Bc%3Fx%3D1%26next%3D%2F%2Fo.test"
	for location, want := range map[string]string{
		"/fixed?a=1":                      "/fixed?a=1",
		"https://a.test{target}":          "https://a.test" + target,
		"/login?next={target}":            "/login?next=" + escaped,
		"/in?to=https://a.test{target}&b": "/in?to=https://a.test" + escaped + "&b",
		"/new{target}?next=/home":         "/new/a%20b+c?next=/home",
		"/new{target}?next={target}":      "/new/a%20b+c?next=" + escaped,
		"/new{target}#top?":               "/new" + target + "#top?",
		"/app#{target}":                   "/app#" + target,
		"/app#next={target}":              "/app#next=" + escaped,
	} {
		r := Respond{Location: location}
		if got := string(r.LocationFor(target)); got != want {
			t.Errorf("%s: got %s, want %s", location, got, want)
		}
	}
}
