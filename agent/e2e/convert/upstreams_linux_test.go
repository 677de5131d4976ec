package convert

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/netip"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"
)

// upstreams runs a stand-in at each address to which a configuration passes requests.
type upstreams struct {
	config   *node
	outside  outside
	hosts    map[string]netip.Addr
	protocol map[string]string // by address
	group    map[string]string // by address; servers of one upstream block are interchangeable
}

func startUpstreams(config *node, o outside) (err error) {
	u := &upstreams{config, o, map[string]netip.Addr{"localhost": netip.MustParseAddr("127.0.0.1")}, map[string]string{}, map[string]string{}}
	for _, d := range config.all("proxy_pass", "fastcgi_pass", "uwsgi_pass", "grpc_pass") {
		protocol, authority, _ := splitPass(d)
		u.add(protocol, authority)
	}
	for _, block := range config.all("upstream") { // nginx also resolves those that nothing uses
		u.add("http", block.arg(0))
	}
	hosts := ""
	for name, addr := range u.hosts {
		hosts += fmt.Sprintln(addr, name)
	}
	err = errors.Join(writeFile("/etc/hosts", hosts), writeFile("/etc/resolv.conf", "nameserver 127.0.0.1\n"))
	for address := range u.protocol {
		err = errors.Join(err, u.start(address))
	}
	for _, resolver := range config.firstArgs("resolver") {
		if addr, e := netip.ParseAddr(strings.TrimSuffix(resolver, ":53")); e == nil {
			err = errors.Join(err, u.startResolver(addr))
		}
	}
	return err
}

// splitPass returns the parts of the argument of proxy_pass and the like.
func splitPass(d *node) (protocol, authority, uri string) {
	protocol, rest, ok := strings.Cut(d.expand(d.arg(0), ""), "://")
	if protocol == "unix" { // "unix:///run/a.sock"
		protocol, ok = "unix:"+rest, false
	}
	if !ok {
		protocol, rest = strings.TrimSuffix(d.name, "_pass"), protocol
	}
	if socket, ok := strings.CutPrefix(rest, "unix:"); ok {
		socket, uri, _ = strings.Cut(socket, ":")
		return protocol, "unix:" + socket, uri
	}
	if end := strings.IndexAny(rest, "/$"); end >= 0 {
		return protocol, rest[:end], rest[end:]
	}
	return protocol, rest, ""
}

func (u *upstreams) add(protocol, authority string) {
	for _, block := range u.config.all("upstream") {
		if block.arg(0) != authority {
			continue
		}
		group := ""
		for _, server := range block.own("server") {
			address := u.addServer(protocol, server.arg(0), "80")
			if !slices.Contains(server.args, "backup") && !slices.Contains(server.args, "down") {
				group = cmp.Or(group, u.group[address])
				u.merge(u.group[address], group)
			}
		}
		return
	}
	if port := "80"; authority != "" {
		if protocol == "https" {
			port = "443"
		}
		u.addServer(protocol, authority, port)
	}
}

func (u *upstreams) merge(group, into string) {
	for address := range u.group {
		if u.group[address] == group {
			u.group[address] = into
		}
	}
}

func (u *upstreams) addServer(protocol, authority, defaultPort string) string {
	address := authority
	if !strings.HasPrefix(authority, "unix:") {
		host, port, err := net.SplitHostPort(authority)
		if err != nil {
			host, port = strings.Trim(authority, "[]"), defaultPort
		}
		address = net.JoinHostPort(u.resolve(host).String(), port)
	}
	u.protocol[address], u.group[address] = cmp.Or(u.protocol[address], protocol), cmp.Or(u.group[address], authority)
	return address
}

// resolve returns the address of a host. A new name gets one.
func (u *upstreams) resolve(host string) netip.Addr {
	host = strings.ToLower(strings.Replace(host, "0.0.0.0", "localhost", 1))
	if addr, err := netip.ParseAddr(host); err == nil {
		return addr
	}
	if _, ok := u.hosts[host]; !ok {
		u.hosts[host] = netip.AddrFrom4([4]byte{198, 18, 0, byte(len(u.hosts))})
	}
	return u.hosts[host]
}

func (u *upstreams) start(address string) error {
	ln, err := u.listen(address)
	if ln == nil {
		return err
	}
	app := newApplication(u.config, u.group[address])
	ln = lingeringListener{ln}
	switch u.protocol[address] {
	case "fastcgi":
		go serveEach(ln, app.serveFastCGI)
	case "uwsgi":
		go serveEach(ln, app.serveUWSGI)
	case "https", "grpcs":
		pair := must(tls.X509KeyPair([]byte(keyPair()), []byte(keyPair())))
		ln = tls.NewListener(ln, &tls.Config{Certificates: []tls.Certificate{pair}})
		fallthrough
	default:
		server := &http.Server{Handler: app, Protocols: new(http.Protocols), ErrorLog: log.New(io.Discard, "", 0)}
		server.Protocols.SetHTTP1(true)
		server.Protocols.SetUnencryptedHTTP2(true)
		go func() { _ = server.Serve(ln) }()
	}
	return nil
}

// lingeringListener accepts connections that read the rest of a request before they close. A proxy that is still sending a
// body would otherwise get a reset instead of the response.
type lingeringListener struct{ net.Listener }

func (l lingeringListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return lingeringConn{conn}, nil
}

type lingeringConn struct{ net.Conn }

func (c lingeringConn) Close() error {
	_ = c.Conn.(interface{ CloseWrite() error }).CloseWrite() // the proxy may have closed it already
	_ = c.SetDeadline(time.Now().Add(requestLimit))
	_, _ = io.Copy(io.Discard, c.Conn)
	return c.Conn.Close()
}

// listen returns nil for an address of the server itself.
func (u *upstreams) listen(address string) (ln net.Listener, err error) {
	if socket, ok := strings.CutPrefix(address, "unix:"); ok {
		if err := makeDirs(path.Dir(socket)); err != nil {
			return nil, err
		}
		return net.Listen("unix", socket)
	}
	addr, err := netip.ParseAddrPort(address)
	if err != nil {
		return nil, fmt.Errorf("upstream %s: %w", address, err)
	}
	if addr.Addr().IsLoopback() && slices.ContainsFunc(listenersOf(u.config.servers()...), func(l listener) bool { return l.addr.Port() == addr.Port() }) {
		return nil, nil
	}
	err = u.outside.beside(addr.Addr(), func() (err error) {
		ln, err = net.Listen("tcp", address)
		return err
	})
	return ln, err
}

func serveEach(ln net.Listener, serve func(net.Conn)) {
	for {
		conn, err := ln.Accept()
		if err != nil {
			return
		}
		go func() {
			serve(conn)
			_ = conn.Close()
		}()
	}
}

// startResolver answers for the names of /etc/hosts, which nginx's resolver does not read.
func (u *upstreams) startResolver(addr netip.Addr) error {
	server := &dns.Server{Handler: dns.HandlerFunc(func(w dns.ResponseWriter, query *dns.Msg) {
		reply, q := new(dns.Msg).SetReply(query), query.Question[0]
		if host, ok := u.hosts[strings.TrimSuffix(q.Name, ".")]; ok && q.Qtype == dns.TypeA {
			reply.Answer = []dns.RR{&dns.A{Hdr: dns.RR_Header{Name: q.Name, Rrtype: dns.TypeA, Class: dns.ClassINET, Ttl: 300}, A: host.AsSlice()}}
		}
		_ = w.WriteMsg(reply)
	})}
	return u.outside.beside(addr, func() (err error) {
		if server.PacketConn, err = net.ListenPacket("udp", netip.AddrPortFrom(addr, 53).String()); err == nil {
			go func() { _ = server.ActivateAndServe() }()
		}
		return err
	})
}
