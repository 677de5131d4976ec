package peers

import (
	"fmt"
	"net"
	"strconv"
)

// Rondel is one agent in development mode with all instances, the program at path.
// Its cookies are sticky, as always.
func Rondel(name, path string) Peer {
	return Peer{Name: name, Rondel: true, start: func(r *Runner, s *Setting) (Program, error) {
		ports, err := Ports(3)
		if err != nil {
			return Program{}, err
		}
		return rondel(r, slug(name), path, s, ports[0], ports[1:], "")
	}}
}

// RondelAPI is the same with its API at a known address, and room for sessions.
func RondelAPI(name, path, api string) Peer {
	return Peer{Name: name, Rondel: true, start: func(r *Runner, s *Setting) (Program, error) {
		ports, err := Ports(2)
		if err != nil {
			return Program{}, err
		}
		return rondel(r, slug(name), path, s, api, ports, "session {\n  max_count = 4000000\n}\n")
	}}
}

func rondel(r *Runner, name, path string, s *Setting, api string, ports []string, more string) (Program, error) {
	numbers := []any{}
	for _, addr := range append([]string{api}, ports...) {
		_, port, err := net.SplitHostPort(addr)
		if err != nil {
			return Program{}, err
		}
		numbers = append(numbers, port)
	}
	text := fmt.Sprintf("node_name = %q\nlog_level = \"warn\"\nports {\n  http = %s\n  gossip = %s\n  rpc = %s\n}\n", append([]any{name}, numbers...)...)
	protocol := ""
	if s.H2C {
		protocol = "  protocol = \"h2c\"\n"
	}
	text += more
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
	file, err := r.write(name+".hcl", text+"}\n")
	return Program{
		Args: []string{path, "agent", "-dev", "-config-file=" + file},
		Env:  []string{"GOMAXPROCS=" + strconv.Itoa(s.Threads), "RONDEL_INSECURE=true"},
	}, err
}

// Service returns the configuration of instance i, with more in it.
func Service(i int, addr, more string) string {
	host, port, _ := net.SplitHostPort(addr) // it comes from Ports
	return fmt.Sprintf("service %q {\n  name    = \"shop\"\n  address = %q\n  port    = %s\n%s}\n", InstanceName(i), host, port, more)
}
