package site

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/nginx/tmpl"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// Server is a block "server".
type Server struct {
	*Scope
	Names         []string                        // as routes write them
	claims        [][]string                      // the same, in groups: ".a.test" has two
	ByName        map[string]*Scope               // the named locations
	Locations     []*Scope                        // those with a path, at any depth
	Partial       []*Scope                        // those of them that are no zone
	Internals     []*Scope                        // those that clients cannot request
	Spread        []*pattern.Pattern              // its expressions that are only lists of zones
	HasZones      map[*pattern.Pattern]bool       // the same
	Loosened      []*Scope                        // its locations whose expressions have no form in RE2
	Hidden        []Hidden                        // the paths of the rewrites in those that are left out
	PatternLines  map[*pattern.Pattern]*Directive // of its expressions for paths
	OnlyRejects   map[*pattern.Pattern]bool       // the expressions that can open nothing where their pattern differs
	patterns      int                             // how many others it has
	hasScripts    bool
	Tested        []string              // the variables in its conditions
	FirstSets     map[string]*Directive // by their variables
	literals      map[string][]string   // see findLiterals
	pathVariables []string              // see mayHavePath

	TrustsFewer bool // than the proxy, so its clients may have other addresses there
}

func (rd *reader) addServer(block *Scope) *Server {
	s := &Server{
		Scope: block, ByName: map[string]*Scope{}, FirstSets: map[string]*Directive{}, literals: rd.site.literals,
		HasZones: map[*pattern.Pattern]bool{}, PatternLines: map[*pattern.Pattern]*Directive{}, OnlyRejects: map[*pattern.Pattern]bool{},
	}
	rd.site.Servers = append(rd.site.Servers, s)
	return s
}

// WrittenNames returns the arguments of server_name. Without any, nginx has the empty name.
func (s *Server) WrittenNames() (names []string) {
	if names = argsOf(s.Own["server_name"]); names == nil {
		return []string{""}
	}
	return names
}

func (rd *reader) readNames(s *Server, l *Listener) {
	s.claims = nil
	for _, d := range s.Own["server_name"] {
		for _, written := range d.Args {
			name := strings.ToLower(written)
			bare := strings.TrimPrefix(strings.TrimPrefix(name, "*"), ".")
			switch {
			case name == "_" && !rd.isUnderscoreAName:
			case name == "" && s != l.Fallback && s.IsGuarded():
				l.denyName(d, "", "a route cannot be for requests without a host")
			case IsHost(bare) && strings.HasPrefix(name, "."):
				s.claims = append(s.claims, []string{bare, "*" + name})
			case IsHost(bare) && (name == bare || name == "*."+bare):
				s.claims = append(s.claims, []string{name})
			case !strings.ContainsAny(name, "~*$[") || s == l.Fallback:
			case s.IsGuarded():
				l.denyName(d, written, "a host is a name, which may begin with *.")
			default:
				rd.log.Report(d, fmt.Sprintf("requests for %s go to the default server: a host is a name, which may begin with *.", name))
			}
		}
	}
	s.Names = slices.Concat(s.claims...)
	for _, name := range s.Names {
		rd.site.Named[name] = true
	}
}

// ServerName returns the template for $server_name.
func (si *Site) ServerName(s *Server) string {
	if lines := s.Own["server_name"]; lines != nil {
		return strings.Replace(strings.TrimPrefix(strings.ToLower(lines[0].Arg(0)), "."), "$hostname", tmpl.Unknown("hostname"), 1)
	}
	if si.IsBare { // the name is in another file
		return tmpl.Unknown("server_name")
	}
	return ""
}

// hasUnderscoreApart reports whether the host "_" gets another server than the default one. For nginx it is a name like any other.
// Needed by: server_name _; deny all; (in a second server)
func (l *Listener) hasUnderscoreApart() bool {
	for _, s := range l.Servers {
		if slices.Contains(s.WrittenNames(), "_") {
			return s != l.Fallback
		}
	}
	return false
}

// Hosts returns which server has each name. Of two, the first has it, and the second loses all of that group.
func (l *Listener) Hosts() map[string]*Server {
	byName := map[string]*Server{"": l.Fallback}
	taken := map[string]bool{} // also by the first half of a group that is lost
	take := func(name string) bool {
		isFree := !taken[name]
		taken[name] = true
		return isFree
	}
	for _, s := range l.Servers {
		for _, names := range s.claims {
			if slices.ContainsFunc(names, func(name string) bool { return !take(name) }) {
				continue
			}
			for _, name := range names {
				byName[name] = s
			}
		}
	}
	return byName
}

// LostName is the name of a guarded server that has no routes. The default server must not get its requests,
// since it may pass them to the same application.
type LostName struct {
	Directive *Directive
	Hosts     *pattern.Pattern // at least those that the name stands for
	Reason    string
}

// Needed by: server_name admin.*; deny all; (in a second server)
func (l *Listener) denyName(d *Directive, name, reason string) {
	source, isRegex := strings.CutPrefix(name, "~")
	if name == "$hostname" {
		name, _ = os.Hostname() // the converter runs on nginx's machine
	}
	if !isRegex {
		bare, withSubdomains := strings.CutPrefix(name, ".")
		source = strings.ReplaceAll(pattern.Quote(bare), `\*`, ".+") + "$"
		if withSubdomains {
			source = "(.+[.])?" + source
		}
		source = "^" + source
	}
	l.LostNames = append(l.LostNames, LostName{d, pattern.Loosen(source, true), reason})
}

// denyServers denies the names of the guarded ones among the servers of another address.
// Needed by: listen 10.0.0.1:80; server_name a.test; deny all; (in a second server)
func (l *Listener) denyServers(others []*Server) {
	isTaken := map[string]bool{"": true, "_": true}
	for _, s := range l.Servers {
		for _, name := range s.WrittenNames() {
			isTaken[name] = true
		}
	}
	for _, s := range others {
		if !s.IsGuarded() {
			continue
		}
		for _, d := range s.Own["server_name"] {
			for _, name := range d.Args {
				if !isTaken[name] {
					l.denyName(d, name, "it listens at another address")
				}
			}
		}
	}
}

func IsHost(name string) bool {
	return len(name) <= 253 && !slices.ContainsFunc(strings.Split(name, "."), func(label string) bool {
		return label == "" || len(label) > 63 || strings.Trim(label, "abcdefghijklmnopqrstuvwxyz0123456789-_") != ""
	})
}

// CompareNames sorts the names of hosts with the most specific one first.
func CompareNames(a, b string) int {
	return cmp.Or(wildcardRank(a)-wildcardRank(b), len(strings.TrimPrefix(b, "*"))-len(strings.TrimPrefix(a, "*")))
}

// wildcardRank is 0 for a whole name, 1 for "*.example.com" and ".example.com", and 2 for "example.*".
func wildcardRank(host string) int {
	switch {
	case strings.HasPrefix(host, "*."), strings.HasPrefix(host, "."):
		return 1
	case strings.HasSuffix(host, ".*"):
		return 2
	}
	return 0
}

// HostExpression returns a regular expression for a name such as "*.example.com".
func HostExpression(host string) string {
	if domain, ok := strings.CutPrefix(host, "."); ok {
		return "(?:[^/:]*[.])?" + pattern.Quote(domain)
	}
	if wildcardRank(host) == 0 {
		return pattern.Quote(host)
	}
	return strings.Replace(pattern.Quote(host), `\*`, "[^/:]*", 1)
}
