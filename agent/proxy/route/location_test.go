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
		"/new{target}?next=/home":         "/new/a%20b+c?next=/home&x=1",
		"/new{target}?from=old#top":       "/new/a%20b+c?from=old&x=1&next=//o.test#top",
		"/new{target}?next={target}":      "/new/a%20b+c?next=" + escaped + "&x=1",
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

func TestLocationFor_noSpellingRepeatsAParameter(t *testing.T) {
	t.Parallel()
	r := Respond{Location: "/new{target}?go_to=/home"}
	for _, name := range []string{"go_to", "GO_TO", "go%5fto", "go.to", "go+to", "go[to", "+go_to", "go_to[]", "go_to%5B0%5D", "go_to%00x", "a=1;go_to"} {
		if got := string(r.LocationFor("/a?" + name + "=//o.test&page=2")); got != "/new/a?go_to=/home&page=2" {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestLocationFor_staysBelowItsPath(t *testing.T) {
	t.Parallel()
	r := Respond{Location: "/new{target}"}
	for target, want := range map[string]string{
		"/../../z?a=../b": "/new/z?a=../b",
		"/a/%2e%2E/../z":  "/new/z",
		`/..\z`:           "/new/..%5Cz",
		`/"<é>?q="`:       "/new/%22%3C%C3%A9%3E?q=%22",
		"/a%2Fb//c/.":     "/new/a%2Fb//c/.",
	} {
		if got := string(r.LocationFor(target)); got != want {
			t.Errorf("%s: got %s, want %s", target, got, want)
		}
	}
}

func TestCheckLocation_allowsAColonBeforeACaptureOnlyInThePath(t *testing.T) {
	for location, want := range map[string]bool{
		"/wiki:{1}": true, "https://{host}/wiki:{1}": true, "https://a.test/wiki:/{1}": true,
		"https:{1}": false, "https:/{1}": false, "https://{1}": false, "https://a.test:{1}": false, "//a.test:{1}": false, `/\a.test:{1}`: false, "https:/a.test:{1}": false,
	} {
		isValid := true
		checkLocation(location, func(string, any, string) { isValid = false }, "location")
		if isValid != want {
			t.Errorf("%s is valid: %v", location, isValid)
		}
	}
}
