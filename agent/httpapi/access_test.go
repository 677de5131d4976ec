package httpapi

import (
	"net"
	"net/http"
	"net/netip"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/auth/secret"
	"github.com/rondel-project/rondel/agent/auth/token"
	"github.com/rondel-project/rondel/api"
)

// protect has the harness's agent require tokens, and returns the secret that signs them.
func (h *harness) protect() secret.Secret {
	s := secret.New()
	h.server.o.Keyring.Set([]secret.Secret{s})
	h.server.Reload(nil, 0, token.Status)
	return s
}

// Every endpoint requires the role in the table. An error about an unknown parameter proves
// that a request was authorized, because parameters are checked later.
func TestAccess_everyEndpointNeedsItsRole(t *testing.T) {
	t.Parallel()
	h := newHarness(t)
	s := h.protect()
	for role := token.Anyone; role <= token.Operator; role++ {
		var headers []string
		switch role {
		case token.Anyone:
			h.server.Reload(nil, 0, token.Anyone) // anonymous = "none"
		case token.Status:
			h.server.Reload(nil, 0, token.Status)
		case token.Read:
			headers = []string{"Authorization", "Bearer " + token.New(role, time.Now().Add(time.Hour)).Sign(s)}
		default:
			headers = []string{"X-Rondel-Token", token.New(role, time.Now().Add(time.Hour)).Sign(s)}
		}
		for _, r := range h.server.endpoints() {
			w := h.do(r.method, pathOf(r.pattern)+"?no+such=1", "", headers...)
			want, code := http.StatusBadRequest, api.CodeBadRequest
			if r.needs > role {
				want, code = http.StatusForbidden, api.CodeForbidden
				if headers == nil {
					want, code = http.StatusUnauthorized, api.CodeUnauthorized
				}
			}
			if w.Code != want || !strings.Contains(w.Body.String(), `"`+string(code)+`"`) {
				t.Errorf("%s sends %s %s: %d %s, want %d %s", role, r.method, r.pattern, w.Code, w.Body, want, code)
			}
		}
	}
	if len(h.cluster.calls) > 0 {
		t.Errorf("called %q", h.cluster.calls)
	}
}

// The URL of a health check may contain a password. Only operators see it.
func TestAccess_passwordsOfChecksAreForOperators(t *testing.T) {
	t.Parallel()
	h := newHarness(t)
	s := h.protect()
	h.cluster.change(func() {
		h.cluster.services = []api.Service{{ID: "shop:80", Checks: []api.CheckStatus{{ServiceCheck: api.ServiceCheck{HTTP: "http://ada:pass@10.0.0.1/up?x=1"}}}}}
	})
	for role, want := range map[token.Role]string{
		token.Read:     "http://hidden@10.0.0.1/up?x=1",
		token.Service:  "http://hidden@10.0.0.1/up?x=1",
		token.Operator: "http://ada:pass@10.0.0.1/up?x=1",
	} {
		signed := token.New(role, time.Now().Add(time.Hour)).Sign(s)
		for _, path := range []string{"/v1/agent/services", "/v1/config/service", "/v1/config/service/shop", "/v1/config/service/shop/versions"} {
			if body := h.want(h.do("GET", path, "", "X-Rondel-Token", signed), 200).Body.String(); !strings.Contains(body, `"`+want+`"`) {
				t.Errorf("%s: %s sees %s, want %s", path, role, body, want)
			}
		}
	}
}

func TestAccess_badTokensAreRefused(t *testing.T) {
	t.Parallel()
	h := newHarness(t)
	s, now := h.protect(), time.Now()
	for why, text := range map[string]string{
		"not a token of this cluster": token.New(token.Operator, now.Add(time.Hour)).Sign(secret.New()),
		"the token has expired":       token.New(token.Operator, now.Add(-time.Second)).Sign(s),
		"rondel token create":         "nonsense",
	} {
		body := h.want(h.do("PUT", "/v1/agent/reload", "", "X-Rondel-Token", text), 401).Body.String()
		if !strings.Contains(body, why) {
			t.Errorf("%s: %s", why, body)
		}
		h.want(h.do("GET", "/v1/agent/members", "", "X-Rondel-Token", text), 200) // needs no role
	}
	h.want(h.do("PUT", "/v1/agent/reload", "", "X-Rondel-Token", token.New(token.Operator, now.Add(time.Hour)).Sign(s)), 200)
}

// An application beside the agent registers with its token, and can neither read
// others' sessions nor change the agent. Once revoked, the token is refused.
func TestTokens_workUntilRevoked(t *testing.T) {
	t.Parallel()
	h := newHarness(t)
	old := h.protect()
	socket, err := net.Listen("unix", filepath.Join(t.TempDir(), "api.sock")) // for operators
	if err != nil {
		t.Fatal(err)
	}
	h.server.o.Socket = socket.Addr().String()
	base := h.serve(socket)
	ctx := t.Context()
	client := func(text string) *api.Client {
		c, err := api.NewClient(api.Config{Address: base, Token: text})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		return c
	}
	operator := client(token.New(token.Operator, time.Now().Add(time.Hour)).Sign(old))
	made, err := operator.Operator().CreateToken(ctx, api.TokenCreate{Role: "service", Name: "shop"})
	if err != nil || made.Token == "" || time.Until(made.Expires) < 719*time.Hour {
		t.Fatalf("created %+v, %v", made, err)
	}
	shop := client(made.Token)
	h.server.o.Keyring.Set([]secret.Secret{secret.New(), old}) // during a change of the secret
	if _, err := shop.Agent().Register(ctx, api.ServiceRegistration{Name: "shop", Port: 80}); err != nil {
		t.Error(err)
	}
	if _, err := shop.Sessions().Create(ctx, api.SessionCreate{}); err != nil {
		t.Error(err)
	}
	for what, err := range map[string]error{
		"list sessions": func() error { _, err := shop.Sessions().List(ctx, api.SessionList{}); return err }(),
		"leave":         shop.Agent().Leave(ctx, false),
		"create tokens": func() error { _, err := shop.Operator().CreateToken(ctx, api.TokenCreate{Role: "read"}); return err }(),
	} {
		if !api.HasCode(err, api.CodeForbidden) {
			t.Errorf("%s: %v", what, err)
		}
	}
	list, err := operator.Operator().Tokens(ctx)
	if err != nil || len(list) != 1 || list[0].ID != made.ID || list[0].Name != "shop" || list[0].Role != "service" || list[0].Token != "" {
		t.Errorf("list %+v, %v", list, err)
	}
	if err := operator.Operator().RevokeToken(ctx, made.ID); err != nil {
		t.Error(err)
	}
	next := h.server.o.Keyring.Get()[:1]
	h.server.o.Keyring.Set(next)
	if list, err := client(token.New(token.Operator, time.Now().Add(time.Hour)).Sign(next[0])).Operator().Tokens(ctx); err != nil || len(list) != 0 {
		t.Errorf("list %+v after the removal of the secret that signed the token, %v", list, err)
	}
	h.server.o.Keyring.Set([]secret.Secret{next[0], old})
	if err := shop.Agent().Deregister(ctx, "shop:80"); !api.HasCode(err, api.CodeUnauthorized) || !strings.Contains(err.Error(), "revoked") {
		t.Errorf("with a revoked token: %v", err)
	}
	if err := operator.Operator().RevokeToken(ctx, "0011223344556677"); !api.IsNotFound(err) {
		t.Errorf("revoke an unknown token: %v", err)
	}
	for _, bad := range []api.TokenCreate{{}, {Role: "root"}, {Role: "read", Name: strings.Repeat("x", 65)}} {
		if _, err := operator.Operator().CreateToken(ctx, bad); !api.HasCode(err, api.CodeBadRequest) {
			t.Errorf("%+v: %v", bad, err)
		}
	}
}

// A user who can open the agent's socket needs no token and no option: the client finds
// the socket. It does not use one with the same path that belongs to another agent.
func TestAccess_socketNeedsNoToken(t *testing.T) {
	t.Parallel()
	socket := filepath.Join(t.TempDir(), "api.sock")
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	here, there := newHarness(t), newHarness(t)
	for _, h := range []*harness{here, there} {
		h.protect()
		h.server.o.Socket = socket
	}
	local, remote := here.client(here.serve(l)), there.client(there.serve())
	direct := here.client("unix://" + socket)
	for _, c := range []*api.Client{local, direct} {
		if _, err := c.Operator().InstallSecret(t.Context(), secret.New().Text()); err != nil && (c == direct || runtime.GOOS == "linux") {
			t.Error(err)
		}
		if _, err := c.Agent().Register(t.Context(), api.ServiceRegistration{Name: "shop", Port: 80}); err != nil {
			t.Error(err)
		}
		if _, err := c.Agent().Reload(t.Context()); err != nil || here.cluster.lastCall() != "reload" {
			t.Errorf("called %q, %v", here.cluster.lastCall(), err)
		}
	}
	if err := remote.Agent().Leave(t.Context(), false); !api.HasCode(err, api.CodeUnauthorized) || here.cluster.lastCall() != "reload" {
		t.Errorf("called %q, %v", here.cluster.lastCall(), err)
	}
}

// A token that the client was given counts, also for root and over the socket, which need
// none.
func TestAccess_tokenAppliesAlsoWhereNoneIsNeeded(t *testing.T) {
	t.Parallel()
	socket := filepath.Join(t.TempDir(), "api.sock")
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	h := newHarness(t)
	s := h.protect()
	h.server.o.Socket = socket
	base := h.serve(l)
	addresses := []string{"unix://" + socket}
	if runtime.GOOS == "linux" { // on other systems the client cannot know who listens at the port
		addresses = append(addresses, base)
	}
	for _, address := range addresses {
		for name, c := range map[string]struct {
			token string
			code  api.Code
		}{
			"read":             {token.New(token.Read, time.Now().Add(time.Hour)).Sign(s), api.CodeForbidden},
			"operator":         {token.New(token.Operator, time.Now().Add(time.Hour)).Sign(s), ""},
			"expired operator": {token.New(token.Operator, time.Now().Add(-time.Hour)).Sign(s), api.CodeUnauthorized},
			"foreign operator": {token.New(token.Operator, time.Now().Add(time.Hour)).Sign(secret.New()), api.CodeUnauthorized},
		} {
			client, err := api.NewClient(api.Config{Address: address, Token: c.token})
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			if _, err := client.Agent().Reload(t.Context()); (err == nil) != (c.code == "") || err != nil && !api.HasCode(err, c.code) {
				t.Errorf("%s, token %s: %v", address, name, err)
			}
		}
	}
}

func TestServer_knowsItsOwnAddress(t *testing.T) {
	t.Parallel()
	for listens, asked := range map[string]map[string]bool{
		"127.0.0.11:8700": {"127.0.0.11:8700": true, "127.0.0.12:8700": false, "127.0.0.11:9700": false, "localhost": true},
		"0.0.0.0:8700":    {"127.0.0.1:8700": true, "192.0.2.1:8700": false, "127.0.0.1:9700": false},
	} {
		s := &Server{address: netip.MustParseAddrPort(listens)}
		for host, want := range asked {
			if got := s.isFor(host); got != want {
				t.Errorf("an agent at %s accepts a request for %s: %v, want %v", listens, host, got, want)
			}
		}
	}
}

// Without a token, nobody can make all members work with cheap requests.
func TestAccess_explanationsWithoutATokenAreLimited(t *testing.T) {
	t.Parallel()
	h := newHarness(t)
	h.server.explanations.rate, h.server.explanations.burst = 0, 2
	signed := token.New(token.Read, time.Now().Add(time.Hour)).Sign(h.protect())
	const path = "/v1/sessions/a/explain"
	for _, want := range []int{200, 200, 503} {
		h.want(h.do("GET", path, ""), want)
	}
	h.want(h.do("GET", path, "", "X-Rondel-Token", signed), 200)
}

// One client cannot use up the limit of others, not even with the many addresses of an IPv6 network.
func TestClientLimits_countEachClient(t *testing.T) {
	t.Parallel()
	c := clientLimits{burst: 1}
	for _, request := range []struct {
		remote  string
		allowed bool
	}{
		{"10.0.0.1:1000", true}, {"10.0.0.1:2000", false}, {"[::ffff:10.0.0.1]:1000", false}, {"10.0.0.2:1000", true},
		{"[2001:db8::1]:1000", true}, {"[2001:db8::2]:1000", false}, {"[2001:db8:0:1::1]:1000", true},
	} {
		if got := c.allow(request.remote); got != request.allowed {
			t.Errorf("a request from %s: allowed %v, want %v", request.remote, got, request.allowed)
		}
	}
	for i := range 2 * maxLimitedClients {
		c.allow(netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 1, byte(i >> 8), byte(i)}), 1).String())
	}
	if n := len(c.byClient); n > maxLimitedClients {
		t.Errorf("%d clients are remembered, more than %d", n, maxLimitedClients)
	}
}

// Clients without a token can keep only half of the API's connections busy.
func TestAccess_streamsWithoutATokenAreLimited(t *testing.T) {
	t.Parallel()
	h := newHarness(t)
	signed := token.New(token.Status, time.Now().Add(time.Hour)).Sign(h.protect())
	h.server.maxWaiting = 2
	base := h.base()
	open := func(path, signed string) *http.Response {
		t.Helper()
		q, err := http.NewRequestWithContext(t.Context(), "GET", base+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		q.Header.Set("X-Rondel-Token", signed)
		resp, err := http.DefaultClient.Do(q)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { resp.Body.Close() })
		return resp
	}
	first := open("/v1/event/stream", "")
	open("/v1/event/stream", "")
	at := open("/v1/ring", "").Header.Get("X-Rondel-Index")
	for _, path := range []string{"/v1/event/stream", "/v1/ring?wait=1m&index=" + at} {
		if resp := open(path, ""); resp.StatusCode != http.StatusServiceUnavailable {
			t.Errorf("%s, one too many: %d", path, resp.StatusCode)
		}
	}
	if resp := open("/v1/event/stream", signed); resp.StatusCode != http.StatusOK {
		t.Errorf("with a token: %d", resp.StatusCode)
	}
	first.Body.Close()
	waitFor(t, "stream that is admitted", func() bool { return open("/v1/event/stream", "").StatusCode == http.StatusOK })
}
