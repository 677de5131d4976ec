package services

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"slices"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/catalog"
	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/internal/private"
	"github.com/rondel-project/rondel/agent/proxy/fastcgi"
	"github.com/rondel-project/rondel/agent/proxy/listener"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/agent/proxy/spool"
)

// gateway lets HTTP checks reach the FastCGI instances of a service.
type gateway struct {
	services *Services
	service  string
}

// Open implements check.Gateway.
func (g gateway) Open(nc net.Conn, u *url.URL, https bool) (conn net.Conn, preface string) {
	r, loopback := g.route(), []byte("127.0.0.1")
	call := fastcgi.Call{
		Root: r.Files.Root, Scripts: r.FastCGI.Scripts, Params: map[string]string{}, Links: r.Files.Links,
		Protocol: "HTTP/1.1", HTTPS: https, RemoteAddr: loopback, ServerAddr: loopback,
	}
	switch {
	case path.Ext(u.Path) == ".php": // a script for checks need not be public
		call.Scripts = append(slices.Clip(call.Scripts), u.Path)
	case u.Path != "/": // php-fpm looks for its ping.path here, applications read REQUEST_URI
		call.Params["SCRIPT_NAME"] = u.Path
	}
	maps.Copy(call.Params, r.FastCGI.Params)
	return fastcgi.NewConn(nc, "", g.services.privateFiles(), hclog.NewNullLogger()), string(call.Append(nil))
}

// Problem implements check.Gateway: it finds a broken link in the root. A root that is simply absent may exist in
// the container of php-fpm.
func (g gateway) Problem() error {
	for dir := g.route().Files.Root; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
			break
		}
		if to, err := os.Readlink(dir); err == nil {
			return fmt.Errorf("%s: %s is a link to %s, which does not exist", catalog.NoScripts, dir, to)
		}
	}
	return nil
}

// roomFor implements fastcgi.Room. The limits of the route and proxy.limits.buffer are the other agent's to apply.
func (s *Services) roomFor(client string) *spool.Buffer {
	return s.Spool.NewBuffer(spool.Budget{Client: listener.ShareOf(client, s.Config.Get().Proxy.TrustedProxies), Upload: true, DiskOnly: true})
}

// privateOf is the private files of one configuration.
type privateOf struct {
	cfg   *config.Runtime
	files *private.Files
}

// privateFiles returns those that no instance may run as a script.
func (s *Services) privateFiles() *private.Files {
	cfg, p := s.Config.Get(), s.private.Load()
	if p == nil || p.cfg != cfg {
		p = &privateOf{cfg, cfg.PrivateFiles()}
		s.private.Store(p)
	}
	return p.files
}

// route returns the service's most general route with files. Without one, only the server's own
// pages can be checked.
func (g gateway) route() route.Route {
	var best *route.Route
	for _, r := range g.services.routes.To(g.services.Config.Get().Routes, g.service) {
		if r.Files.Root != "" && (best == nil || len(r.Path) < len(best.Path)) {
			best = r
		}
	}
	if best == nil {
		r := route.DefaultRoute(g.service)
		r.Files.Root = "/nonexistent"
		return r
	}
	return *best
}
