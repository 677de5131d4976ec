package site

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
	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
)

// Service is what routes to an upstream need to know. Without a name, it has no usable server.
type Service struct{ Name, Balance, HashOn string }

// ParseInstance reads "host", "host:port" or "unix:path".
func ParseInstance(address string, defaultPort int) (in draft.Instance, ok bool) {
	if socket, isSocket := strings.CutPrefix(address, "unix:"); isSocket {
		return draft.Instance{Socket: path.Clean(strings.TrimSuffix(socket, ":"))}, tmpl.IsFixed(socket) && strings.HasPrefix(socket, "/")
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
	return in, in.Port > 0 && in.Port < 1<<16 && (err == nil || IsHost(strings.TrimSuffix(host, ".")))
}

var limitsFailures = regexp.MustCompile(`^(max_fails|fail_timeout|slow_start)=`)

func (l *Log) ReadUpstream(up *Directive) (s Service, instances []draft.Instance) {
	weighted := false
	for _, d := range up.Block {
		switch d.Name {
		case "server":
			in, ok := ParseInstance(d.Arg(0), 80)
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
			s.Balance, s.HashOn = "hash", "client_ip"
		case "least_conn", "least_time":
			s.Balance = "least_load"
		case "random":
			s.Balance = "random"
		case "hash":
			if s.HashOn = hashKey(d.Arg(0)); s.HashOn == "" {
				l.Report(d, "new clients get the instances in turn: hash_on has no such key")
			} else {
				s.Balance = "hash"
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
		s.Balance = cmp.Or(s.Balance, "weighted_round_robin")
		return s, instances
	}
	for i := range instances {
		instances[i].Weight = 0
	}
	return s, instances
}

func hashKey(key string) string {
	kind, name, _ := strings.Cut(key, "_")
	switch {
	case key == "$remote_addr", key == "$binary_remote_addr":
		return "client_ip"
	case key == "$uri", key == "$request_uri":
		return "path"
	case !IsToken(name) || strings.Contains(name, "$"):
	case kind == "$http":
		return "header:" + strings.ReplaceAll(name, "_", "-")
	case kind == "$cookie":
		return "cookie:" + name
	case kind == "$arg":
		return "query:" + name
	}
	return ""
}

// IsVirtualHost reports whether an upstream is likely to choose a site by that Host. Others are better off with the client's.
func (si *Site) IsVirtualHost(scheme, address string) bool {
	in, _ := ParseInstance(address, 0)
	_, err := netip.ParseAddr(in.Address)
	return scheme == "https" || err != nil && strings.Contains(in.Address, ".") && si.Upstreams[address] == nil
}
