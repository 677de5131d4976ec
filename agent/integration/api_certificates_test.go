package agent_test

import (
	"net/netip"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/api"
)

// The options for certificates of the API work as the command line describes them. An
// operator on the same machine needs neither a certificate nor a token.
func TestAPI_certificatesAndSocket(t *testing.T) {
	t.Parallel()
	const pem = "../config/testdata/api.pem"
	loaded, err := config.Load(config.Options{Host: config.Host{Name: "here"}, Flags: []config.Setting{
		{Option: "dev", Value: "true"}, {Option: "api.tls.cert_file", Value: pem}, {Option: "api.tls.key_file", Value: pem}, {Option: "api.tls.ca_file", Value: pem},
	}})
	if err != nil {
		t.Fatal(err)
	}
	s := &site{}
	s.addAgent(t, 1, func(cfg *config.Runtime) {
		cfg.API, cfg.Network.HTTP = loaded.Runtime.API, netip.MustParseAddrPort("127.0.0.1:0")
	})
	a := s.agents[0]
	client := func(cfg api.Config) *api.Client {
		t.Helper()
		cfg.Timeout = time.Minute
		c, err := api.NewClient(cfg)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		return c
	}
	address := "https://" + a.API.All[0].Addr().String()
	shown := client(api.Config{Address: address, CAFile: pem, ClientCert: pem, ClientKey: pem})
	if members, err := shown.Agent().Members(t.Context()); err != nil || len(members) != 1 {
		t.Errorf("with a certificate: %v, %v", members, err)
	}
	if _, err := client(api.Config{Address: address, CAFile: pem}).Agent().Members(t.Context()); !api.IsUnreachable(err) {
		t.Errorf("without one: %v", err)
	}
	if _, err := client(api.Config{Address: a.API.All[0].Addr().String()}).Agent().Members(t.Context()); !api.HasCode(err, api.CodeBadRequest) {
		t.Errorf("without TLS: %v", err)
	}
	s.await(t, "a table", func() bool { _, err := a.Sessions.Mint(); return err == nil })
	for _, c := range []*api.Client{shown, client(api.Config{Address: "unix://" + a.API.Socket})} {
		made, err := c.Operator().CreateToken(t.Context(), api.TokenCreate{Role: "read"})
		if err != nil {
			t.Fatal(err)
		}
		holder := client(api.Config{Address: address, CAFile: pem, ClientCert: pem, ClientKey: pem, Token: made.Token})
		if _, err := holder.Agent().Self(t.Context()); err != nil {
			t.Errorf("with a token: %v", err)
		}
		if _, err := holder.Agent().Reload(t.Context()); !api.HasCode(err, api.CodeForbidden) {
			t.Errorf("reload with a token to read: %v", err)
		}
		if err := c.Operator().RevokeToken(t.Context(), made.ID); err != nil {
			t.Error(err)
		}
		if _, err := holder.Agent().Self(t.Context()); !api.HasCode(err, api.CodeUnauthorized) {
			t.Errorf("with a revoked token: %v", err)
		}
	}
}
