package peers

import (
	"fmt"
	"net"
	"strconv"

	"github.com/rondel-project/rondel/internal/agents"
)

// Rondel is one agent in development mode with all instances, the binary at path.
// Its cookies are sticky, as always.
func Rondel(name, path string) Peer { return RondelWith(name, path, "") }

// RondelWith is Rondel with more in its configuration.
func RondelWith(name, path, more string) Peer {
	return Peer{Name: name, Rondel: true, program: func(g *agents.Group, s *Setting) (agents.Program, error) {
		file, err := g.Write(slug(name)+".hcl", rondelConfig(s)+more)
		if err != nil {
			return agents.Program{}, err
		}
		p, err := agents.Dev(slug(name), path, file)
		p.Env = []string{"GOMAXPROCS=" + strconv.Itoa(s.Threads), "RONDEL_INSECURE=true"}
		return p, err
	}}
}

func rondelConfig(s *Setting) string {
	text, protocol := "log_level = \"warn\"\n", ""
	if s.H2C {
		protocol = "  protocol = \"h2c\"\n"
	}
	if s.Site != nil {
		text += s.Site.rondel()
	}
	for i, addr := range s.Instances {
		text += Service(i, addr, protocol)
	}
	text += fmt.Sprintf("proxy {\n  http = %q\n", s.Addr)
	if s.TLS != "" {
		text += fmt.Sprintf("  https = %q\n  cert_file = %q\n  key_file = %q\n", s.TLS, s.Cert, s.Key)
	}
	return text + "}\n"
}

// Service returns the configuration of instance i, with more in it.
func Service(i int, addr, more string) string {
	host, port, _ := net.SplitHostPort(addr) // it comes from package agents
	return fmt.Sprintf("service %q {\n  name    = \"shop\"\n  address = %q\n  port    = %s\n%s}\n", InstanceName(i), host, port, more)
}
