package config

import (
	"slices"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/internal/endpoint"
)

func TestLoad_warnsOfTheAgentsOwnAddresses(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	loaded, err := Load(Options{Host: Host{Name: "web1"}, Paths: []string{write(t, dir, "a.hcl", `
		data_dir = "/var/lib/rondel"
		bind     = "127.0.0.1"
		service "ui" { port = 8700 }
		service "socket" { socket = "/var/lib/rondel/api.sock" }
		service "shop" {
			port = 8080
			check { http = "http://localhost:8780/up" }
		}
		service "blog" { port = 8081 }`)}})
	if err != nil {
		t.Fatal(err)
	}
	warnings := loaded.Warnings.Error()
	for _, want := range []string{"service.ui: port 8700", "service.socket: socket /var/lib/rondel/api.sock", "service.shop.check[1]: port 8780"} {
		if !strings.Contains(warnings, want+" belongs to the agent itself") || strings.Count(warnings, "itself") != 3 {
			t.Errorf("no %q among three in %s", want, warnings)
		}
	}
	all, problems := loaded.Runtime.With([]Entry{{KindService, "blog", []byte(`{"check":[{"tcp":":8700"}]}`)}})
	for n, want := range map[endpoint.Named]bool{
		{Instance: "ui", Addr: "127.0.0.1:8700"}:                   true,
		{Instance: "shop", ForCheck: true, Addr: "localhost:8780"}: true,
		{Instance: "shop", Addr: "localhost:8780"}:                 false,
		{Instance: "blog", ForCheck: true, Addr: "127.0.0.1:8700"}: false,
	} {
		if slices.Contains(all.NamedAddresses(), n) != want || len(problems) > 0 {
			t.Errorf("%+v is named: %t; %v", n, !want, problems)
		}
	}
}
