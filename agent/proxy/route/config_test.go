package route

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestCookie_whatBrowsersWouldDropIsRefused(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		change func(*Sticky)
		want   string // "": accepted
	}{
		"plain":                    {func(s *Sticky) { s.Cookie = "lb" }, ""},
		"dotted":                   {func(s *Sticky) { s.Cookie = "a.b" }, ""},
		"space in name":            {func(s *Sticky) { s.Cookie = "a b" }, "cookie name"},
		"equals in name":           {func(s *Sticky) { s.Cookie = "a=b" }, "cookie name"},
		"umlaut in name":           {func(s *Sticky) { s.Cookie = "ä" }, "cookie name"},
		"none without secure":      {func(s *Sticky) { s.SameSite, s.Secure = "None", SecureOff }, `needs secure = "on"`},
		"unknown same site":        {func(s *Sticky) { s.SameSite = "lax" }, "same_site"},
		"host without secure":      {func(s *Sticky) { s.Cookie = "__Host-lb" }, `needs secure = "on"`},
		"host, secure by chance":   {func(s *Sticky) { s.Cookie, s.Secure = "__Host-lb", SecureAuto }, `needs secure = "on"`},
		"host below a path":        {func(s *Sticky) { s.Cookie, s.Secure, s.Path = "__Host-lb", SecureOn, "/a" }, `needs path = "/"`},
		"host with domain":         {func(s *Sticky) { s.Cookie, s.Secure, s.Domain = "__Host-lb", SecureOn, "example.com" }, "no domain"},
		"host in another spelling": {func(s *Sticky) { s.Cookie, s.Secure, s.Path = "__hOST-lb", SecureOn, "/a" }, `needs path = "/"`},
		"secure prefix":            {func(s *Sticky) { s.Cookie = "__Secure-lb" }, `needs secure = "on"`},
		"secure prefix, path":      {func(s *Sticky) { s.Cookie, s.Secure, s.Path = "__Secure-lb", SecureOn, "/a" }, ""},
		"no path":                  {func(s *Sticky) { s.Path = "" }, "path"},
		"path without slash":       {func(s *Sticky) { s.Path = "a" }, "path"},
		"path that goes on":        {func(s *Sticky) { s.Path = "/a; Domain=example.org" }, "path"},
		"line end in the path":     {func(s *Sticky) { s.Path = "/a\r\nX: y" }, "path"},
		"domain that goes on":      {func(s *Sticky) { s.Domain = "a;b" }, "domain"},
		"domain with port":         {func(s *Sticky) { s.Domain = "example.com:80" }, "domain"},
		"line end in the domain":   {func(s *Sticky) { s.Domain = "a\nb" }, "domain"},
		"learn":                    {func(s *Sticky) { s.Learn = "JSESSIONID" }, ""},
		"learn from its own":       {func(s *Sticky) { s.Learn = s.Cookie }, "must differ"},
		"learn from no name":       {func(s *Sticky) { s.Learn = "a;b" }, "cookie name"},
		"negative age":             {func(s *Sticky) { s.MaxAge = -time.Second }, "max_age"},
		"age of no second":         {func(s *Sticky) { s.MaxAge = time.Millisecond }, "max_age"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			rt := DefaultRoute("shop")
			tc.change(&rt.Sticky)
			cfg := Default()
			cfg.Routes = []Route{rt}
			switch err := cfg.Validate(); {
			case tc.want == "" && err != nil:
				t.Errorf("refused: %v", err)
			case tc.want != "" && (err == nil || !strings.Contains(err.Error(), tc.want)):
				t.Errorf("got %v, want something about %q", err, tc.want)
			}
		})
	}
}

func TestValidate_namesEveryProblem(t *testing.T) {
	t.Parallel()
	cfg := Default()
	bad := DefaultRoute("shop")
	bad.Host, bad.Path, bad.Balance, bad.Sticky.Cookie, bad.Retry.Attempts = "a:b", "x", Hash, "a b", 0
	cfg.Routes, cfg.Timeouts.Idle = []Route{bad, bad}, 0
	err := cfg.Validate()
	if err == nil {
		t.Fatal("accepted")
	}
	for _, want := range []string{"proxy.timeouts.idle", "same host and path", "route.shop.host", "route.shop.path", "hash_on", "sticky.cookie", "retry.attempts"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("nothing about %q in %v", want, err)
		}
	}
}

func TestConfig_connectIsTheLongestOfAServicesRoutes(t *testing.T) {
	t.Parallel()
	cfg := Default()
	plain, slow, other := DefaultRoute("shop"), DefaultRoute("shop"), DefaultRoute("other")
	slow.Timeouts.Connect, other.Timeouts.Connect = 5*time.Second, 100*time.Millisecond
	cfg.Routes = []Route{plain, slow, other}
	for service, want := range map[string]time.Duration{"shop": 5 * time.Second, "other": 100 * time.Millisecond, "none": time.Second} {
		if got := cmp.Or(cfg.ConnectTimeouts()[service], cfg.Timeouts.Connect); got != want {
			t.Errorf("%s: %s, want %s", service, got, want)
		}
	}
}

// An application does not get the cookie of another route, also if both routes have the
// same host.
func TestRoute_cookiesOfAllRoutesOfOneHost(t *testing.T) {
	t.Parallel()
	at := func(host, cookie, domain string) Route {
		r := DefaultRoute("shop")
		r.Host, r.Sticky.Cookie, r.Sticky.Domain = host, cookie, domain
		return r
	}
	all := []Route{
		at("a.example.com", "A", ""), at("A.example.com", "A2", ""), at("b.example.com", "B", ""),
		at("", "ANY", ""), at("c.example.com", "C", "example.com"), at("a.example.com", "", ""),
	}
	for n, want := range map[int]string{0: "A A2 ANY C", 2: "ANY B C", 3: "A A2 ANY B C", 5: "A A2 ANY C"} {
		if got := strings.Join(slices.Sorted(slices.Values((&Config{Routes: all}).Cookies().Of(&all[n]))), " "); got != want {
			t.Errorf("route %d: %s, want %s", n, got, want)
		}
	}
}
