package config

import "testing"

func TestLoad_socket(t *testing.T) {
	t.Parallel()
	file := write(t, t.TempDir(), "a.hcl", "route \"app\" {}\n"+`service "php" { socket = "/run/php.sock" }`)
	r := mustLoad(t, Options{Paths: []string{file}, Flags: []Setting{devFlag(), {Option: "service", Value: "app:/run/a.sock"}, {Option: "service", Value: "app:/run/b.sock"}}}).Runtime
	want := map[string]string{"php": "/run/php.sock", "app": "/run/a.sock", "app:run-b.sock": "/run/b.sock"}
	for _, s := range r.Services {
		if s.Socket == want[s.ID] && s.Checks[0].TCP == s.Socket {
			delete(want, s.ID)
		}
	}
	if len(want) > 0 {
		t.Errorf("%v is missing in %+v", want, r.Services)
	}
}

func TestLoad_fastCGINeedsFiles(t *testing.T) {
	t.Parallel()
	const service = "service \"shop\" {\n socket = \"/run/php.sock\"\n protocol = \"fastcgi\"\n}\n"
	wantProblem(t, service+`route "shop" {}`, "needs the directory of the scripts")
	wantProblem(t, service+"route \"shop\" {\n files { root = \"/srv\" }\n}", "")
}
