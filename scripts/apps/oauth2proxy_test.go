//go:build apps

package apps

import (
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rondel-project/rondel/internal/agents"
)

// oauth2Proxy returns a machine's instance of oauth2-proxy.
func (s *site) oauth2Proxy(m *machine, provider string, flags ...string) agents.Program {
	return agents.Program{Path: *installed + "/oauth2-proxy/bin/oauth2-proxy", Args: append(flags,
		"--session-store-type=redis", "--redis-connection-url=redis://"+m.redis+"/0?read_timeout=15s&dial_timeout=2s",
		"--cookie-refresh=1s", "--cookie-secure=false", "--cookie-secret=0123456789abcdef0123456789abcdef",
		"--http-address="+m.App(), "--email-domain=*",
		"--provider=oidc", "--client-id=site", "--client-secret="+password, "--skip-oidc-discovery",
		"--oidc-issuer-url="+provider, "--oidc-jwks-url="+provider+"/keys", "--redeem-url="+provider+"/token",
		"--redirect-url="+origin+"/oauth2/callback",
	)}
}

func TestForwardAuth(t *testing.T) {
	provider := startProvider(&site{T: t})
	g := startGuide(t, "", "logins", `service "(oauth2)"`, func(_ *guide, m *machine) []string {
		app := "service \"app\" {\naddress = \"127.0.0.1\"\nport = " + provider[strings.LastIndexByte(provider, ':')+1:] + "\n}\n"
		return []string{"127.0.0.1:4180", m.App(), "port = 4180", "port = " + port(m.App()), `route "shop"`, app + `route "app"`}
	})
	g.proxiesOnly = true
	g.site.serve(func(m *machine) agents.Program {
		return g.oauth2Proxy(m, provider, "--reverse-proxy", "--set-xauthrequest", "--login-url="+origin+"/authorize")
	})
	g.awaitInstances("oauth2")
	users := g.users(func(u *user) {
		u.client.CheckRedirect = func(q *http.Request, _ []*http.Request) error {
			if q.URL.Path == "/authorize" { // the provider logs the user in
				q.URL.Path, q.URL.RawQuery = "/oauth2/callback", url.Values{"code": {u.name}, "state": {q.FormValue("state")}}.Encode()
			}
			return nil
		}
		u.navigate("/identity?a=1").shows(u.name + "@example.com at /identity\\?a=1")
		u.client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	})
	g.acrossKill(func(int) {
		for _, u := range users {
			u.get("/identity").shows(u.name + "@example.com")
		}
	})
	users[0].get("/oauth2/sign_out").status(http.StatusFound)
	users[0].navigate("/identity").status(http.StatusFound)
	users[0].get("/identity").status(http.StatusUnauthorized)
	for _, m := range g.machines {
		kill(m.instance)
	}
	users[1].get("/identity").status(http.StatusServiceUnavailable)
}

func TestOAuth2Proxy(t *testing.T) {
	s := newSite(t)
	provider := startProvider(s)
	s.serve(func(m *machine) agents.Program {
		return s.oauth2Proxy(m, provider, "--upstream="+provider, "--pass-access-token", "--login-url="+origin+"/authorize", "--skip-auth-route=^/authorize")
	})
	users := s.users(func(u *user) {
		u.get("/me").status(http.StatusForbidden)
		state := u.get("/oauth2/start?rd=/me").shows(".+")
		u.get("/oauth2/callback?code=" + u.name + "&state=" + url.QueryEscape(state)).shows(u.name)
	})
	token := func(u *user) string { return u.get("/me").shows(u.name + `@example.com (\w+)`) }
	s.acrossKill(func(int) {
		var before []string
		for _, u := range users {
			before = append(before, token(u))
		}
		for i, u := range users {
			s.await("a refreshed token", func() bool { return token(u) != before[i] })
		}
	})
}

// startProvider starts an OpenID provider, which also serves the protected page. An authorization
// code is a user's name. A refresh token works once, so a session that loses a write is never
// refreshed again.
func startProvider(s *site) (address string) {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	s.check(err)
	encode := base64.RawURLEncoding.EncodeToString
	var holders sync.Map // names by refresh token

	mux := http.NewServeMux()
	mux.HandleFunc("/authorize", func(w http.ResponseWriter, r *http.Request) {
		_, _ = fmt.Fprint(w, r.FormValue("state"))
	})
	mux.HandleFunc("/keys", func(w http.ResponseWriter, _ *http.Request) {
		_, _ = fmt.Fprintf(w, `{"keys":[{"kty":"RSA","e":"AQAB","n":%q}]}`, encode(key.N.Bytes()))
	})
	mux.HandleFunc("/token", func(w http.ResponseWriter, r *http.Request) {
		name := r.FormValue("code")
		if holder, ok := holders.LoadAndDelete(r.FormValue("refresh_token")); ok {
			name = fmt.Sprint(holder)
		}
		if name == "" {
			s.Error("a refresh token was used twice")
			http.Error(w, "invalid_grant", http.StatusBadRequest)
			return
		}
		claims := fmt.Appendf(nil, `{"iss":"http://%s","aud":"site","sub":%q,"email":"%s@example.com","exp":%d}`, r.Host, name, name, time.Now().Add(time.Hour).Unix())
		id := encode([]byte(`{"alg":"RS256"}`)) + "." + encode(claims)
		hash := sha256.Sum256([]byte(id))
		signature, err := rsa.SignPKCS1v15(nil, key, crypto.SHA256, hash[:])
		if err != nil {
			s.Error(err)
		}
		refresh := rand.Text()
		holders.Store(refresh, name)
		w.Header().Set("Content-Type", "application/json")
		_, _ = fmt.Fprintf(w, `{"token_type":"Bearer","expires_in":3600,"access_token":%q,"refresh_token":%q,"id_token":"%s.%s"}`, rand.Text(), refresh, id, encode(signature))
	})
	mux.HandleFunc("/me", func(w http.ResponseWriter, r *http.Request) {
		_, _ = fmt.Fprintln(w, r.Header.Get("X-Forwarded-Email"), r.Header.Get("X-Forwarded-Access-Token"))
	})
	mux.HandleFunc("/identity", func(w http.ResponseWriter, r *http.Request) {
		_, _ = fmt.Fprintln(w, r.Header.Get("X-Auth-Request-Email"), "at", r.RequestURI)
	})
	server := httptest.NewServer(mux)
	s.Cleanup(server.Close)
	return server.URL
}
