package header

import (
	"cmp"
	"net/netip"
	"testing"
)

func TestOwnPort(t *testing.T) {
	t.Parallel()
	plain := OwnPort{Instance: "127.0.0.1:8080", Host: "shop.example", HTTPPort: 80, HTTPSPort: 443}
	with := func(change func(*OwnPort)) OwnPort {
		p := plain
		change(&p)
		return p
	}
	named := with(func(p *OwnPort) { p.Instance, p.IP = "app:8080", netip.MustParseAddr("10.0.0.7") })
	for _, c := range []struct {
		OwnPort
		location, want string // "": unchanged
	}{
		{plain, "http://shop.example:8080/docs/", "http://shop.example/docs/"},
		{plain, "HTTP://Shop.Example:8080?a", "http://shop.example?a"},
		{plain, "//localhost:8080//evil.example", "http://shop.example//evil.example"},
		{plain, "http://[::1]:8080", "http://shop.example"},
		{plain, "https://shop.example:8080/", "https://shop.example/"},
		{plain, "http://shop.example:8081/", ""},
		{plain, "http://other.example:8080/", ""},
		{plain, "http://shop.example:8080@evil.example/", ""},
		{plain, "/login?next=http://shop.example:8080/", ""},
		{plain, "app://localhost:8080/", ""},
		{named, "http://app:8080/a", "http://shop.example/a"},
		{named, "http://10.0.0.7:8080/a", "http://shop.example/a"},
		{named, "http://localhost:8080/a", ""},
		{with(func(p *OwnPort) { p.HTTPS = true }), "http://shop.example:8080/", "https://shop.example/"},
		{with(func(p *OwnPort) { p.InstanceTLS = true }), "https://shop.example:8080/", "http://shop.example/"},
		{with(func(p *OwnPort) { p.Host = "[fd00::1]:8780" }), "http://[fd00::1]:8080/", "http://[fd00::1]:8780/"},
		{with(func(p *OwnPort) { p.Host, p.HTTPSPort = "shop.example:81", 8443 }), "https://shop.example:8080/", "https://shop.example:8443/"},
		{with(func(p *OwnPort) { p.Host = "shop.example:8080" }), "https://shop.example:8080/", ""},
		{with(func(p *OwnPort) { p.HTTPSPort = 8080 }), "https://shop.example:8080/", ""},
		{with(func(p *OwnPort) { p.Host = "" }), "http://127.0.0.1:8080/", ""},
		{with(func(p *OwnPort) { p.Instance = "/run/shop.sock" }), "http://shop.example:/", ""},
	} {
		if got := string(c.Apply([]byte("Location: "+c.location+"\r\n"), 0, nil)); got != "Location: "+cmp.Or(c.want, c.location)+"\r\n" {
			t.Errorf("%+v: %q", c, got)
		}
	}
	const line = "Location: http://localhost:8080/callback\r\n"
	if got := plain.Apply([]byte(line), 0, Locations{"//localhost:8080/": "//localhost:8080/"}); string(got) != line {
		t.Errorf("a configured location became %q", got)
	}
}
