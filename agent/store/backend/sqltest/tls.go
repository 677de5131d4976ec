package sqltest

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/rondel-project/rondel/internal/agents"
)

// ListenTLS restarts the server with a port on 127.0.0.1 that offers TLS. The arguments are in
// PEM form; ca verifies the certificates of clients.
func (s *Server) ListenTLS(ca, cert, key []byte) (port int, err error) {
	if port, err = agents.FreePort(); err != nil {
		return 0, err
	}
	file, listen := "ssl_%s_file=%s", []string{"ssl=on", "listen_addresses=127.0.0.1"}
	if s.kind == "mysql" {
		file, listen = "ssl-%s=%s", []string{"skip-networking=0", "bind-address=127.0.0.1"}
	}
	s.options = append(append(s.options, listen...), fmt.Sprint("port=", port))
	for name, text := range map[string][]byte{"ca": ca, "cert": cert, "key": key} {
		path := filepath.Join(s.dir, name+".pem")
		if err := os.WriteFile(path, text, 0o600); err != nil {
			return 0, err
		}
		if s.owner != nil {
			if err := os.Chown(path, int(s.owner.Uid), int(s.owner.Gid)); err != nil {
				return 0, err
			}
		}
		s.options = append(s.options, fmt.Sprintf(file, name, path))
	}
	s.Kill()
	if s.kind == "postgres" { // it names its socket after the port
		_ = os.Remove(s.Socket()) // Symlink reports if it is still there
		if err := os.Symlink(fmt.Sprint(".s.PGSQL.", port), s.Socket()); err != nil {
			return 0, err
		}
	}
	return port, s.Run()
}

// Socket returns the path of the server's unix socket.
func (s *Server) Socket() string {
	if s.kind == "postgres" {
		return filepath.Join(s.dir, ".s.PGSQL.5432")
	}
	return filepath.Join(s.dir, "socket")
}
