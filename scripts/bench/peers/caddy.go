package peers

import (
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/internal/agents"
)

// Caddy is Caddy with the cookie policy of its load balancer; options are more lines
// for its reverse_proxy.
func Caddy(name string, options ...string) Peer {
	return Peer{Name: name, binary: "caddy", program: func(g *agents.Group, s *Setting) (agents.Program, error) {
		_, port, err := net.SplitHostPort(s.Addr)
		if err != nil {
			return agents.Program{}, err
		}
		scheme := "http://"
		if s.H2C {
			scheme = "h2c://"
		}
		proxy := fmt.Sprintf(`  reverse_proxy %s {
    lb_policy cookie SRV
    transport http {
      keepalive_idle_conns_per_host 256
    }
    %s
  }
`, scheme+strings.Join(s.Instances, " "+scheme), strings.Join(options, "\n    "))
		if s.Site != nil {
			proxy = s.Site.caddy()
		}
		text := fmt.Sprintf("{\n  admin off\n  auto_https off\n  persist_config off\n  servers {\n    protocols h1 h2\n  }\n  log {\n    level ERROR\n  }\n}\nhttp://:%s {\n  bind 127.0.0.1\n%s}\n", port, proxy)
		if s.TLS != "" {
			_, port, err := net.SplitHostPort(s.TLS)
			if err != nil {
				return agents.Program{}, err
			}
			text += fmt.Sprintf("https://:%s {\n  bind 127.0.0.1\n  tls %s %s {\n    protocols tls1.3\n  }\n%s}\n", port, s.Cert, s.Key, proxy)
		}
		path, err := g.Write(slug(name)+".caddyfile", text)
		return agents.Program{
			Args: []string{"run", "--config", path, "--adapter", "caddyfile"},
			Env:  []string{"GOMAXPROCS=" + strconv.Itoa(s.Threads), "XDG_DATA_HOME=" + g.Dir, "XDG_CONFIG_HOME=" + g.Dir},
		}, err
	}}
}
