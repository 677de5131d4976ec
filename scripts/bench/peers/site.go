package peers

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/scripts/bench/harness"
)

// Site is a PHP application with its files, for the peers that are web servers.
type Site struct {
	Root   string
	Socket string // of php-fpm
}

// sitePage responds to /1k like an instance, and to other paths with a page of 16 KiB.
const sitePage = `<?php
$size = $_SERVER['REQUEST_URI'] === '/1k' ? 1024 : 16384;
header("Content-Length: $size");
echo str_pad('%s', $size);
`

// StartSite writes /4k.css, /1m.jpg and /index.php, and starts php-fpm.
func StartSite(ctx context.Context, g *agents.Group, cpu int) (*Site, *agents.Process, error) {
	bin, err := harness.Find("php-fpm")
	if err != nil {
		return nil, nil, err
	}
	s := &Site{Root: filepath.Join(g.Dir, "public"), Socket: filepath.Join(g.Dir, "php.sock")}
	if err := os.Mkdir(s.Root, 0o750); err != nil {
		return nil, nil, err
	}
	for name, text := range map[string]string{
		"public/4k.css":    strings.Repeat("x", 4<<10),
		"public/1m.jpg":    strings.Repeat("x", 1<<20),
		"public/index.php": fmt.Sprintf(sitePage, InstanceName(0)),
		"php.conf":         "error_log = php.log\n[www]\nlisten = php.sock\npm = static\npm.max_children = 4\n",
	} {
		if _, err := g.Write(name, text); err != nil {
			return nil, nil, err
		}
	}
	args := []string{"-nFR", "-p", g.Dir, "-y", filepath.Join(g.Dir, "php.conf")}
	p, err := g.Start(Pin(agents.Program{Name: "php-fpm", Path: bin, Args: args, HasWorkers: true}, cpu))
	if err != nil {
		return nil, nil, err
	}
	return s, p, p.AwaitListener(ctx, "unix", s.Socket)
}

// Each server looks for a file first, and resolves the root's links for PHP.

func (s *Site) rondel() string {
	return fmt.Sprintf("service \"shop\" {\n  socket = %q\n  protocol = \"fastcgi\"\n}\nroute \"shop\" {\n  buffer = \"25MiB\"\n  files { root = %q }\n}\n", s.Socket, s.Root)
}

func (s *Site) caddy() string {
	return fmt.Sprintf("  root * %s\n  php_fastcgi unix/%s {\n    resolve_root_symlink\n  }\n  file_server\n", s.Root, s.Socket)
}

func (s *Site) nginx(addr string) string {
	return fmt.Sprintf(`  sendfile on; tcp_nopush on; include /etc/nginx/mime.types;
  server {
    listen %s reuseport backlog=4096; root %s;
    location / { try_files $uri /index.php$is_args$args; }
    location = /index.php {
      include /etc/nginx/fastcgi_params;
      fastcgi_param SCRIPT_FILENAME $realpath_root$fastcgi_script_name;
      fastcgi_pass unix:%s;
    }
  }
`, addr, s.Root, s.Socket)
}
