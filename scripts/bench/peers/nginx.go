package peers

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/scripts/bench/harness"
)

// nginxProgram writes a configuration with everything in the group's directory. The caller sets the program's path.
func nginxProgram(g *agents.Group, name string, workers int, http string) (agents.Program, error) {
	user, temp := "", ""
	if os.Geteuid() == 0 {
		user = "user root; "
	}
	for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		temp += fmt.Sprintf("  %s_temp_path %s;\n", kind, filepath.Join(g.Dir, name+"-"+kind))
	}
	path, err := g.Write(name+".conf", fmt.Sprintf(`daemon off; %sworker_processes %d; pid %s;
error_log stderr error;
events { worker_connections 8192; }
http {
  access_log off; keepalive_requests 1000000000; keepalive_timeout 1h; tcp_nodelay on;
%s%s}
`, user, workers, filepath.Join(g.Dir, name+".pid"), temp, http))
	return agents.Program{Name: name, Args: []string{"-c", path}, HasWorkers: true}, err
}

// Nginx is nginx with a cookie that names the instance, another instance if that one
// does not respond, and round robin for clients without a cookie. It uses maps,
// because the free nginx has no sticky cookie.
func Nginx(name string) Peer {
	return Peer{Name: name, binary: "nginx", program: func(g *agents.Group, s *Setting) (agents.Program, error) {
		if s.Site != nil {
			return nginxProgram(g, slug(name), s.Threads, s.Site.nginx(s.Addr))
		}
		var b strings.Builder
		const keep = " keepalive 256; keepalive_requests 1000000000; "
		fmt.Fprintf(&b, "  upstream any {\n%s   %s\n  }\n", lines(s.Instances, "    server ADDR;\n"), keep)
		for i := range s.Instances {
			// The others are backups; a client that reaches one gets its cookie.
			others := ""
			for j, addr := range s.Instances {
				if j != i {
					others += " server " + addr + " backup;"
				}
			}
			fmt.Fprintf(&b, "  upstream %s { server %s;%s%s}\n", InstanceName(i), s.Instances[i], others, keep)
		}
		fmt.Fprintf(&b, "  map $cookie_SRV $pool {\n    default any;\n%s  }\n", lines(s.Instances, "    NAME NAME;\n"))
		fmt.Fprintf(&b, "  map $upstream_addr $came {\n    default \"\";\n%s  }\n", lines(s.Instances, "    ~ADDR$ NAME;\n"))
		// No cookie is set if the client has it already: one map compares both.
		fmt.Fprintf(&b, "  map $cookie_SRV:$came $set {\n    default \"SRV=$came; Path=/\";\n%s  }\n", lines(s.Instances, "    NAME:NAME \"\";\n"))
		b.WriteString("  map $http_upgrade $passed { default upgrade; '' ''; }\n")
		secure := ""
		if s.TLS != "" {
			secure = fmt.Sprintf("listen %s ssl http2 reuseport; ssl_certificate %s; ssl_certificate_key %s; ssl_protocols TLSv1.3; ssl_conf_command Ciphersuites TLS_AES_128_GCM_SHA256;", s.TLS, s.Cert, s.Key)
		}
		pass := "proxy_pass http://$pool;"
		if s.H2C {
			pass = "grpc_pass grpc://$pool;"
		}
		fmt.Fprintf(&b, `  server {
    listen %s reuseport backlog=4096; %s
    location / {
      %s
      proxy_http_version 1.1;
      proxy_request_buffering off;
      proxy_set_header Host $http_host;
      proxy_set_header Connection $passed;
      proxy_set_header Upgrade $http_upgrade;
      proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
      proxy_read_timeout 1h;
      proxy_buffers 20 8k;
      add_header Set-Cookie $set;
    }
  }
`, s.Addr, secure, pass)
		return nginxProgram(g, slug(name), s.Threads, b.String())
	}}
}

// StartInstances starts instances that only send fixed responses: one worker of nginx, which
// needs far less than any proxy. /1k and /64k have bodies of that size, which begin
// with the instance's name; /upload reads a body and then responds like /1k.
func StartInstances(g *agents.Group, addrs []string, cpu int) (*agents.Process, error) {
	bin, err := harness.Find("nginx")
	if err != nil {
		return nil, err
	}
	var b strings.Builder
	b.WriteString("  sendfile on; open_file_cache max=1000 inactive=1h; default_type text/plain;\n")
	for i, addr := range addrs {
		name := InstanceName(i)
		large := name + " " + strings.Repeat("x", 65536-5)
		if _, err := g.Write(name+".body", large); err != nil {
			return nil, err
		}
		fmt.Fprintf(&b, "  server { listen %s backlog=4096; location = /1k { return 200 %q; } location = /64k { alias %s; } location / { return 404; }\n"+
			"    location = /upload { client_body_buffer_size 1m; proxy_pass_request_body off; proxy_set_header Content-Length \"\"; proxy_method GET; proxy_pass http://%s/1k; } }\n",
			addr, large[:1024], filepath.Join(g.Dir, name+".body"), addr)
	}
	p, err := nginxProgram(g, "instances", 1, b.String())
	if err != nil {
		return nil, err
	}
	p.Path = bin
	return g.Start(Pin(p, cpu))
}
