package affinity

import (
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/proxy/route"
)

// Each attribute is as configured. The cookie that deletes it has the same Path and Domain.
func TestCookie_attributes(t *testing.T) {
	t.Parallel()
	base := route.DefaultRoute("shop").Sticky
	for name, tc := range map[string]struct {
		change func(*route.Sticky)
		https  bool
		set    string // everything after the value
		gone   string
	}{
		"default":       {func(*route.Sticky) {}, false, "; Path=/; HttpOnly; SameSite=Lax", "; Path=/; HttpOnly; SameSite=Lax"},
		"https":         {func(*route.Sticky) {}, true, "; Path=/; HttpOnly; SameSite=Lax; Secure", "; Path=/; HttpOnly; SameSite=Lax; Secure"},
		"secure on":     {func(s *route.Sticky) { s.Secure = route.SecureOn }, false, "; Path=/; HttpOnly; SameSite=Lax; Secure", "; Path=/; HttpOnly; SameSite=Lax; Secure"},
		"secure off":    {func(s *route.Sticky) { s.Secure = route.SecureOff }, true, "; Path=/; HttpOnly; SameSite=Lax", "; Path=/; HttpOnly; SameSite=Lax"},
		"for scripts":   {func(s *route.Sticky) { s.HTTPOnly = false }, false, "; Path=/; SameSite=Lax", "; Path=/; SameSite=Lax"},
		"strict":        {func(s *route.Sticky) { s.SameSite = "Strict" }, false, "; Path=/; HttpOnly; SameSite=Strict", "; Path=/; HttpOnly; SameSite=Strict"},
		"none":          {func(s *route.Sticky) { s.SameSite, s.Secure = "None", route.SecureOn }, false, "; Path=/; HttpOnly; SameSite=None; Secure", "; Path=/; HttpOnly; SameSite=None; Secure"},
		"path":          {func(s *route.Sticky) { s.Path = "/shop" }, false, "; Path=/shop; HttpOnly; SameSite=Lax", "; Path=/shop; HttpOnly; SameSite=Lax"},
		"domain":        {func(s *route.Sticky) { s.Domain = "example.com" }, false, "; Path=/; Domain=example.com; HttpOnly; SameSite=Lax", "; Path=/; Domain=example.com; HttpOnly; SameSite=Lax"},
		"max age":       {func(s *route.Sticky) { s.MaxAge = 90 * time.Minute }, false, "; Max-Age=5400; Path=/; HttpOnly; SameSite=Lax", "; Path=/; HttpOnly; SameSite=Lax"},
		"part a second": {func(s *route.Sticky) { s.MaxAge = 1900 * time.Millisecond }, false, "; Max-Age=1; Path=/; HttpOnly; SameSite=Lax", "; Path=/; HttpOnly; SameSite=Lax"},
		"host prefix": {func(s *route.Sticky) { s.Cookie, s.Secure = "__Host-lb", route.SecureOn }, false,
			"; Path=/; HttpOnly; SameSite=Lax; Secure", "; Path=/; HttpOnly; SameSite=Lax; Secure"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := base
			tc.change(&s)
			if got, want := string(AppendCookie(nil, &s, "id", "tag", tc.https)), "Set-Cookie: "+s.Cookie+"=id.tag"+tc.set+"\r\n"; got != want {
				t.Errorf("set %q, want %q", got, want)
			}
			want := "Set-Cookie: " + s.Cookie + "=; Max-Age=0; Expires=Thu, 01 Jan 1970 00:00:00 GMT" + tc.gone + "\r\n"
			if got := string(AppendExpiredCookie(nil, &s, tc.https)); got != want {
				t.Errorf("taken away by %q, want %q", got, want)
			}
			cfg := route.Default()
			rt := route.DefaultRoute("shop")
			rt.Sticky = s
			cfg.Routes = []route.Route{rt}
			if err := cfg.Validate(); err != nil {
				t.Errorf("refused: %v", err)
			}
		})
	}
}

func FuzzCookie(f *testing.F) {
	for _, s := range []string{"", ".", "a.b", "v1~1~1~x.abcdefghijk", "x.abcdefghijk", "x.abcdefghijk.00a10003.abcdefghijk.s", "x.y...s"} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, v []byte) {
		id, tag := splitCookie(v)
		if len(tag) != 0 && len(tag) != tagLen || len(id)+len(tag) > len(v) {
			t.Errorf("%q: %q and %q", v, id, tag)
		}
		c := readCookie(silentSessions{}, v)
		if (c.State == ValidID) != (c.ID != "") {
			t.Errorf("%q: %+v", v, c)
		}
		// A placement is sent back to the client.
		if text := c.Placement.String(); readPlacement([]byte("x.y"+text)) != c.Placement || strings.ContainsAny(text, "; \r\n") {
			t.Errorf("%q: the placement %q", v, text)
		}
	})
}
