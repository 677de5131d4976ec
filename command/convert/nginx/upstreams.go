package nginx

import (
	"cmp"
	"net"
	"net/netip"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/command/convert/draft"
)

// service is what routes to an upstream need to know. Without a name, it has no usable server.
type service struct{ name, balance, hashOn string }

// destination is what the routes of one service have in common.
type destination struct {
	address, protocol string
	tls               draft.TLS
}

// addService lets an answer go to an upstream or an address. It reports whether that is possible.
func (c *conversion) addService(a *answer, pass *directive, to destination) bool {
	s, known := c.services[to]
	if !known {
		s = c.newService(pass, to)
		c.services[to] = s
	}
	a.Service, a.Balance, a.HashOn = s.name, s.balance, s.hashOn
	return s.name != ""
}

func (c *conversion) newService(pass *directive, to destination) (s service) {
	address, protocol := to.address, to.protocol
	out, hint := draft.Service{At: place(pass), Protocol: protocol, TLS: to.tls}, address
	if up := c.site.upstreams[strings.ToLower(address)]; up != nil {
		s, out.Instances = c.log.readUpstream(up)
	} else if in, ok := parseInstance(address, map[string]int{"": 80, "https": 443}[protocol]); ok {
		out.Instances = []draft.Instance{in}
		hint, _, _ = strings.Cut(strings.TrimPrefix(in.Address, "www."), ".")
		if _, err := netip.ParseAddr(in.Address); err == nil || hint == "" || hint == "host" {
			hint = map[bool]string{false: "app", true: "php"}[protocol == "fastcgi"]
		}
		if c.names[draft.Name(hint)] > 0 && in.Port > 0 {
			hint += "-" + strconv.Itoa(in.Port)
		}
	}
	if out.Instances != nil {
		out.Name = c.names.Take(cmp.Or(draft.Name(hint), "app"))
		s.name, c.serviceList = out.Name, append(c.serviceList, out)
	}
	return s
}

// parseInstance reads "host", "host:port" or "unix:path".
func parseInstance(address string, defaultPort int) (in draft.Instance, ok bool) {
	if socket, isSocket := strings.CutPrefix(address, "unix:"); isSocket {
		return draft.Instance{Socket: path.Clean(strings.TrimSuffix(socket, ":"))}, isFixed(socket) && strings.HasPrefix(socket, "/")
	}
	host, port, err := net.SplitHostPort(strings.ToLower(address))
	if err != nil {
		host, port = strings.Trim(strings.ToLower(address), "[]"), strconv.Itoa(defaultPort)
	}
	in.Port, _ = strconv.Atoi(port)
	if !slices.Contains([]string{"localhost", "127.0.0.1", "0.0.0.0"}, host) {
		in.Address = strings.TrimSuffix(host, ".")
	}
	_, err = netip.ParseAddr(host)
	return in, in.Port > 0 && in.Port < 1<<16 && (err == nil || isHost(strings.TrimSuffix(host, ".")))
}

var limitsFailures = regexp.MustCompile(`^(max_fails|fail_timeout|slow_start)=`)

func (l *Log) readUpstream(up *directive) (s service, instances []draft.Instance) {
	weighted := false
	for _, d := range up.Block {
		switch d.Name {
		case "server":
			in, ok := parseInstance(d.Arg(0), 80)
			if !ok {
				l.Report(d, "the server is left out: this is no address")
			}
			if slices.ContainsFunc(d.Args, limitsFailures.MatchString) {
				l.Remark(d, "health checks and the route's outlier decide when an instance gets no requests, instead of max_fails, fail_timeout and slow_start")
			}
			if _, isDown := d.Option("down"); ok && !isDown {
				weight, _ := d.Option("weight")
				limit, _ := d.Option("max_conns")
				in.Weight, _ = strconv.Atoi(weight)
				in.MaxConnections, _ = strconv.Atoi(limit)
				_, in.Backup = d.Option("backup")
				in.Weight = max(in.Weight, 1)
				instances = append(instances, in)
				weighted = weighted || in.Weight != instances[0].Weight
			}
		case "ip_hash":
			s.balance, s.hashOn = "hash", "client_ip"
		case "least_conn", "least_time":
			s.balance = "least_load"
		case "random":
			s.balance = "random"
		case "hash":
			if s.hashOn = hashKey(d.Arg(0)); s.hashOn == "" {
				l.Report(d, "new clients get the instances in turn: hash_on has no such key")
			} else {
				s.balance = "hash"
			}
		case "keepalive", "keepalive_requests", "keepalive_time", "keepalive_timeout":
			l.Remark(d, "Rondel keeps up to 256 idle connections to an instance, for 30s: see limits.idle_per_instance and timeouts.instance_idle")
		case "resolver_timeout":
			l.noteTuning(d)
		case "zone", "resolver", "ntlm":
		default:
			l.Report(d, "the directive is left out, so the service may have other instances or choose differently")
		}
	}
	if weighted {
		s.balance = cmp.Or(s.balance, "weighted_round_robin")
		return s, instances
	}
	for i := range instances {
		instances[i].Weight = 0
	}
	return s, instances
}

// hashKey returns the option hash_on for the key of a hash, or "".
func hashKey(key string) string {
	kind, name, _ := strings.Cut(key, "_")
	switch {
	case key == "$remote_addr", key == "$binary_remote_addr":
		return "client_ip"
	case key == "$uri", key == "$request_uri":
		return "path"
	case !isToken(name) || strings.Contains(name, "$"):
	case kind == "$http":
		return "header:" + strings.ReplaceAll(name, "_", "-")
	case kind == "$cookie":
		return "cookie:" + name
	case kind == "$arg":
		return "query:" + name
	}
	return ""
}
