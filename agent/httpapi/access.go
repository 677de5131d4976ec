package httpapi

import (
	"errors"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/auth/token"
	"github.com/rondel-project/rondel/agent/httpapi/dispatch"
	"github.com/rondel-project/rondel/api"
)

// socketHeader names the agent's unix socket in a response to a request without a token.
// Requests over the socket need none.
const socketHeader = "X-Rondel-Socket"

// authorize refuses a request whose role is too low for the endpoint. Over the socket a
// request needs no token, but if it has one, that counts.
func (s *Server) authorize(r *request, needs token.Role) error {
	if needs <= s.rules.Load().anonymous || r.fromSocket() && r.token() == "" {
		return nil
	}
	t, err := s.tokenOf(r)
	switch {
	case err == nil && needs <= t.Role:
		return nil
	case err == nil:
		return failure(http.StatusForbidden, api.CodeForbidden,
			"the token's role is %s, and this needs %s; create a token that may with `rondel token create -role=%s`", t.Role, needs, needs)
	}
	r.w.Header().Set("WWW-Authenticate", "Bearer")
	if s.o.Socket != "" {
		r.w.Header().Set(socketHeader, s.o.Socket)
	}
	return failure(http.StatusUnauthorized, api.CodeUnauthorized,
		"%s: run the command on the agent's machine as the agent's user or as root, or send a token that was created there with `rondel token create -role=%s`", err, max(needs, token.Read))
}

// token returns the text of a request's token.
func (r *request) token() string {
	if text := r.Header.Get("X-Rondel-Token"); text != "" {
		return text
	}
	text, _ := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	return text
}

// tokenOf returns the token of a request, if it is valid.
func (s *Server) tokenOf(r *request) (token.Login, error) {
	text := r.token()
	if text == "" {
		return token.Login{}, errors.New("this needs a token")
	}
	return s.o.Gate.Verify(text)
}

// hold closes the connection of an authorized request if its right ends before release is called:
// with its token, or else with a reload that takes the role from requests without one.
func (s *Server) hold(r *request, needs token.Role) (release func()) {
	t, err := s.tokenOf(r)
	isOperator, ctx := r.fromSocket() && r.token() == "", r.Context()
	return s.o.Gate.Hold(func() bool {
		if err == nil && !s.o.Gate.IsValid(t) {
			return false
		}
		return isOperator || needs <= max(t.Role, s.rules.Load().anonymous)
	}, func() { dispatch.Close(ctx) })
}

// mayEndToken is for an endpoint that can end the token of its own request, which still gets the response.
func mayEndToken(h handler) handler {
	return func(r *request) (any, error) {
		r.release()
		return h(r)
	}
}

// admitWaiting admits a request that keeps its connection for a long time, until release
// is called. Requests without a token may keep half of the API's connections, so that
// there is room for others.
func (s *Server) admitWaiting(r *request) (release func(), err error) {
	if r.fromSocket() || s.maxWaiting == 0 {
		return func() {}, nil
	}
	if _, err := s.tokenOf(r); err == nil {
		return func() {}, nil
	}
	if s.waiting.Add(1) > int64(s.maxWaiting) {
		s.waiting.Add(-1)
		return nil, failure(http.StatusServiceUnavailable, api.CodeOverloaded,
			"%d streams and waiting reads without a token are open, which is the limit; try again later, or send a token", s.maxWaiting)
	}
	return func() { s.waiting.Add(-1) }, nil
}

// fromSocket reports whether the request came over the agent's unix socket.
func (r *request) fromSocket() bool {
	_, ok := r.Context().Value(http.LocalAddrContextKey).(*net.UnixAddr)
	return ok
}

// isFor reports whether a request that came over the socket is for this agent. Its
// client may have asked an agent on another machine before, whose socket has the same
// path and was named in the response. Then Host is the address of that agent.
func (s *Server) isFor(host string) bool {
	meant, err := netip.ParseAddrPort(host)
	if err != nil {
		return true // the client was configured to use the socket
	}
	here := s.address
	if meant.Port() != here.Port() || !here.Addr().IsUnspecified() {
		return meant == here
	}
	own, _ := net.InterfaceAddrs() // if this fails, only loopback addresses match
	for _, a := range own {
		if n, ok := a.(*net.IPNet); ok && n.IP.Equal(meant.Addr().AsSlice()) {
			return true
		}
	}
	return meant.Addr().IsLoopback()
}

// addressOf returns where users reach the API.
func addressOf(listeners []net.Listener) netip.AddrPort {
	for _, l := range listeners {
		if a, ok := l.Addr().(*net.TCPAddr); ok {
			p := a.AddrPort()
			return netip.AddrPortFrom(p.Addr().Unmap(), p.Port())
		}
	}
	return netip.AddrPort{}
}

// origins are the host names under which web pages may use the agent. Others could make
// a browser send requests: through a name that was bound to the agent's address, or
// from another origin.
type origins struct {
	names []string // lower case: localhost and the node's
	hosts []string // those of api.hosts
}

func newOrigins(node string, hosts []string) origins {
	o := origins{names: []string{"localhost", bareHost(node)}}
	for _, h := range hosts {
		o.hosts = append(o.hosts, bareHost(h))
	}
	return o
}

// check refuses requests that a foreign web page may have caused.
func (o origins) check(r *http.Request) *api.Error {
	// Browsers always send a Host; HTTP/1.0 tools may not.
	if r.Host != "" && !o.isOwn(r.Host) {
		return failure(http.StatusForbidden, api.CodeForeignHost,
			"the Host header %q is not this agent's: use an IP address, localhost or the node name, or add the name to api.hosts", r.Host)
	}
	for _, origin := range r.Header["Origin"] {
		u, err := url.Parse(origin)
		if err != nil || u.Host == "" || !strings.EqualFold(u.Host, r.Host) && !slices.Contains(o.hosts, bareHost(u.Host)) {
			return failure(http.StatusForbidden, api.CodeForeignHost,
				"requests from web pages of the origin %q are refused; add its host to api.hosts if it is yours", origin)
		}
	}
	// Browsers send no Origin with some requests, but this header.
	if r.Header.Get("Sec-Fetch-Site") == "cross-site" && r.Method != http.MethodGet && r.Method != http.MethodHead {
		return failure(http.StatusForbidden, api.CodeForeignHost, "changes requested by web pages of other sites are refused")
	}
	return nil
}

// isOwn reports whether host or host:port is the agent's.
func (o origins) isOwn(hostport string) bool {
	host := bareHost(hostport)
	if _, err := netip.ParseAddr(host); err == nil {
		return true
	}
	return slices.Contains(o.names, host) || slices.Contains(o.hosts, host)
}

// bareHost returns the host of host or host:port in lower case, without brackets
// and final dot.
func bareHost(hostport string) string {
	host := hostport
	if h, _, err := net.SplitHostPort(hostport); err == nil {
		host = h
	}
	return strings.TrimSuffix(strings.ToLower(strings.TrimSuffix(strings.TrimPrefix(host, "["), "]")), ".")
}
