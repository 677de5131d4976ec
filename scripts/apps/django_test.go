//go:build apps

package apps

import (
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/internal/agents"
)

func TestDjango(t *testing.T) {
	g := newGuide(t, "django")
	python := func(args ...string) agents.Program {
		return agents.Program{Path: "python3", Args: append([]string{"-m"}, args...), Env: []string{
			"PYTHONPATH=" + *installed + "/django:" + g.testdata("django"), "PYTHONPYCACHEPREFIX=" + *installed + "/django/compiled",
			"DJANGO_SETTINGS_MODULE=photos.settings", "DJANGO_SUPERUSER_PASSWORD=" + password, "DATA=" + g.dir,
		}}
	}
	g.run(python("django", "migrate", "--run-syncdb"))
	g.run(python("django", "collectstatic", "--noinput"))
	g.run(python("django", "createsuperuser", "--noinput", "--username=Admin", "--email=admin@example.com"))
	g.serve(func(socket string) agents.Program {
		return python("gunicorn", "--bind", "unix:"+socket, "--timeout=0", "django.core.wsgi:get_wsgi_application()")
	})
	g.browse()

	// More uploads stall than there are workers, and a chunked body arrives meanwhile.
	var stalled []net.Conn
	for range 6 {
		conn, err := net.Dial("tcp", g.machines[0].Proxy())
		g.check(err)
		_, err = io.WriteString(conn, "POST /echo HTTP/1.1\r\nHost: 127.0.0.1\r\nConnection: close\r\nContent-Length: 6\r\n\r\nslow")
		g.check(err)
		stalled = append(stalled, conn)
	}
	if got := g.fetch(http.MethodPost, "/echo", io.MultiReader(strings.NewReader("hello"))); got != "hello" {
		t.Errorf("Django has read %q", got)
	}
	for _, conn := range stalled {
		_, err := io.WriteString(conn, "ly")
		g.check(err)
		if response, err := io.ReadAll(conn); !strings.Contains(string(response), "slowly") {
			t.Errorf("a slow upload got %q, %v", response, err)
		}
		g.check(conn.Close())
	}
}
