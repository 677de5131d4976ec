package route

import (
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/mesh/member"
)

func TestTargets_templates(t *testing.T) {
	t.Parallel()
	a := MemberAddress{Name: "Web1", IP: "[2001:db8::1]", Port: "8780"}
	for template, want := range map[string][2]string{
		"":                             {"http://[2001:db8::1]:8780", "[2001:db8::1]:8780"},
		"https://{member}.example.com": {"https://web1.example.com", "web1.example.com"},
		"http://{member}.x:80":         {"http://web1.x:80", "web1.x"},
		"https://{address}:{port}":     {"https://[2001:db8::1]:8780", "[2001:db8::1]:8780"},
	} {
		r := Route{Mode: ModeRedirect, RedirectTo: template}
		to := r.Targets("m1", map[member.ID]MemberAddress{"m1": a})
		if to.URLs["m1"] != want[0] || to.own != want[1] {
			t.Errorf("%q: %+v", template, to)
		}
		if !to.IsSelf([]byte(strings.ToUpper(want[1]))) || to.IsSelf([]byte("x"+want[1])) || to.IsSelf([]byte(want[1]+"x")) || to.IsSelf(nil) {
			t.Errorf("%q: the member does not recognise its own address", template)
		}
	}
	if a.Port = ""; a.url("") != "" || a.url("http://{member}") == "" {
		t.Error("a member without a proxy")
	}
	for to, ok := range map[string]bool{
		"http://{member}": true, "ftp://{member}": false, "http://{member}/": false, "http://": false, "{member}": false, "http://{host}": false, "http://a@{member}": false,
	} {
		cfg := Default()
		cfg.Routes = []Route{DefaultRoute("shop")}
		cfg.Routes[0].Mode, cfg.Routes[0].RedirectTo = ModeRedirect, to
		if err := cfg.Validate(); ok != (err == nil) {
			t.Errorf("%q: %v", to, err)
		}
	}
}

// Requests to a member's own address match the routes that redirect clients there, and the
// same routes as before otherwise.
func TestTable_ownAddressAmongOtherRoutes(t *testing.T) {
	t.Parallel()
	named := func(name, host, path string, redirect bool) Route {
		r := DefaultRoute("shop")
		r.Name, r.Host, r.Path = name, host, path
		if redirect {
			r.Mode = ModeRedirect
		}
		return r
	}
	routes := []Route{
		named("any", "", "/", false), named("anystatic", "", "/static", false), named("sent", "shop.example.com", "/", true),
		named("sentadmin", "admin.example.com", "/admin", true), named("ten", "10.0.0.1", "/ten", false), named("other", "other.example.com", "/", false),
	}
	var own []string
	for _, r := range routes {
		to := r.Targets("m1", map[member.ID]MemberAddress{"m1": {IP: "10.0.0.1", Port: "8780"}, "m2": {IP: "10.0.0.2", Port: "8780"}})
		own = append(own, to.Host())
	}
	table := NewTable(routes, own)
	for at, want := range map[string]string{
		"10.0.0.1:8780/": "sent", "10.0.0.1:8780/admin/x": "sentadmin", "10.0.0.1:8780/static/x": "anystatic", "10.0.0.1:8780/ten": "ten",
		"10.0.0.2:8780/": "any", "shop.example.com/": "sent", "admin.example.com/": "any", "other.example.com/static": "other", "x/": "any",
	} {
		host, path, _ := strings.Cut(at, "/")
		if got := nameOf(table, host, "/"+path); got != want {
			t.Errorf("%s leads to %q, not %q", at, got, want)
		}
	}
}
