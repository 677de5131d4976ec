package header

import (
	"net"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
)

// OwnPort corrects redirects to the port of the instance that sends them. A server that builds a URL from its own
// port does not know that visitors use another one.
type OwnPort struct {
	Instance    string     // HOST:PORT
	IP          netip.Addr // of that host, if it is a name
	InstanceTLS bool

	Host  string // of the request, perhaps with a port
	HTTPS bool   // the client uses it

	HTTPPort, HTTPSPort uint16 // of the proxy; 0: it has none
}

// Apply edits the response that begins at dst[from]. It leaves a URL to Locations if one of those matches.
func (p OwnPort) Apply(dst []byte, from int, configured Locations) []byte {
	return replaceField(dst, from, "Location", func(location string) string {
		if configured.matches(location) {
			return location
		}
		return p.correct(location)
	})
}

func (p OwnPort) correct(location string) string {
	scheme, rest, _ := strings.Cut(location, "//")
	authority := rest[:strings.IndexAny(rest+"/", "/?#")]
	host, port, err := net.SplitHostPort(authority)
	scheme, rest = strings.ToLower(scheme), rest[len(authority):]
	switch {
	case scheme != "" && scheme != "http:" && scheme != "https:":
		return location
	case err != nil, p.Host == "", strings.EqualFold(authority, p.Host), !p.namesInstance(host, port):
		return location
	case p.HTTPS:
		return "https://" + p.Host + rest
	case scheme == "https:" && !p.InstanceTLS: // the application asks for HTTPS, and would do so again
		return "https://" + withoutPort(p.Host) + portSuffix(p.HTTPSPort) + rest
	}
	return "http://" + p.Host + rest
}

// namesInstance reports whether a URL with this host and port would bypass the proxy.
func (p OwnPort) namesInstance(host, port string) bool {
	ownHost, ownPort, _ := net.SplitHostPort(p.Instance) // a unix socket has neither
	switch {
	case port != ownPort || port == "":
		return false
	case strings.EqualFold(host, (&url.URL{Host: p.Host}).Hostname()):
		return port != strconv.Itoa(int(p.HTTPPort)) && port != strconv.Itoa(int(p.HTTPSPort))
	}
	return strings.EqualFold(host, ownHost) || p.IP.IsValid() && host == p.IP.String() || isThisMachine(host) && isThisMachine(ownHost)
}

func isThisMachine(host string) bool {
	ip, _ := netip.ParseAddr(host) // a name is no address of either kind
	return strings.EqualFold(host, "localhost") || ip.IsLoopback() || ip.IsUnspecified()
}

func withoutPort(host string) string {
	return strings.TrimSuffix(host, ":"+(&url.URL{Host: host}).Port())
}

func portSuffix(https uint16) string {
	if https == 0 || https == 443 {
		return ""
	}
	return ":" + strconv.Itoa(int(https))
}
