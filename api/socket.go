package api

import (
	"context"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// An agent that requires a token names its unix socket in the response. Only its own
// user and root can open the socket, and they need no token. The client sends no token
// there, so a program that pretends to be the agent cannot steal one.
//
// While the agent is down, any user of its machine can listen at its port. So the client
// sends an operator's token and secrets to a port of its own machine only with TLS, or if
// root or its own user listens there.

// listener reports whether the agent's address is one of this machine, and whether only
// the agent, root and this user can receive what the client sends there.
func (c *Client) listener(ctx context.Context) (isLocal, isTrusted bool) {
	addrs, _ := net.DefaultResolver.LookupNetIP(ctx, "ip", c.at.host) // if this fails, so does the request
	own, _ := net.InterfaceAddrs()
	port, _ := strconv.ParseUint(c.at.port, 10, 16)
	isTrusted = true
	for _, a := range addrs {
		a = a.Unmap()
		if a.IsLoopback() || a.IsUnspecified() || slices.ContainsFunc(own, func(o net.Addr) bool {
			n, ok := o.(*net.IPNet)
			return ok && n.IP.Equal(a.AsSlice())
		}) {
			isLocal = true
			isTrusted = isTrusted && (c.at.tls || c.trusts(netip.AddrPortFrom(a, uint16(port))))
		}
	}
	return isLocal, isTrusted
}

// isOwnListener reports whether root or this user listens at an address of this machine.
// Only Linux tells who listens.
func isOwnListener(at netip.AddrPort) bool {
	v4, _ := os.ReadFile("/proc/net/tcp")
	v6, _ := os.ReadFile("/proc/net/tcp6")
	users := listeners(string(v4)+string(v6), at)
	return len(users) > 0 && !slices.ContainsFunc(users, func(uid int) bool { return uid != 0 && uid != os.Getuid() })
}

// listeners returns the users that listen at an address, from the text of /proc/net/tcp.
func listeners(table string, at netip.AddrPort) []int {
	var users []int
	for line := range strings.Lines(table) {
		f := strings.Fields(line) // number, local address, remote address, state, …, 7: user
		if len(f) < 8 || f[3] != "0A" {
			continue
		}
		host, port, _ := strings.Cut(f[1], ":")
		if p, err := strconv.ParseUint(port, 16, 16); err != nil || uint16(p) != at.Port() {
			continue
		}
		addr, err := hex.DecodeString(host)
		if err != nil || len(addr)%4 != 0 {
			continue
		}
		for word := range slices.Chunk(addr, 4) { // each is written as a number
			binary.NativeEndian.PutUint32(word, binary.BigEndian.Uint32(word))
		}
		local, _ := netip.AddrFromSlice(addr)
		uid, err := strconv.Atoi(f[7])
		if err == nil && (local.IsUnspecified() || at.Addr().IsUnspecified() || local.Unmap() == at.Addr()) {
			users = append(users, uid)
		}
	}
	return users
}

// isOperator reports whether a token has the role operator. The role is the byte after
// the id, see agent/auth/token.
func isOperator(token string) bool {
	b, err := base64.RawURLEncoding.DecodeString(token)
	return err == nil && len(b) > 8 && b[8] == 4
}

func (c *Client) dial(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := c.dialer.DialContext(ctx, network, address)
	if err == nil {
		c.peer.Store(conn.RemoteAddr().String())
	}
	return conn, err
}

func (c *Client) dialSocket(path string) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, _, _ string) (net.Conn, error) {
		return c.dialer.DialContext(ctx, "unix", path)
	}
}

// throughSocket repeats a request by the unix socket if the agent refused it without a
// token. If that fails too, it returns the first response. Host names the intended
// agent: another agent, whose socket has the same path here, refuses the request.
func (c *Client) throughSocket(req *http.Request, first *http.Response) *http.Response {
	socket := first.Header.Get("X-Rondel-Socket")
	if first.StatusCode != http.StatusUnauthorized || req.Header.Get("X-Rondel-Token") != "" || !filepath.IsAbs(socket) {
		return first
	}
	second := req.Clone(req.Context())
	second.URL.Scheme = "http"
	second.Host, _ = c.peer.Load().(string)
	if req.GetBody != nil {
		second.Body, _ = req.GetBody() // a bytes.Reader: it has no errors
	}
	resp, err := (&http.Transport{DialContext: c.dialSocket(socket), DisableKeepAlives: true}).RoundTrip(second)
	if err != nil {
		return first
	}
	if resp.StatusCode == http.StatusMisdirectedRequest {
		resp.Body.Close()
		return first
	}
	first.Body.Close()
	return resp
}
