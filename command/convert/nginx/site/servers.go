package site

import (
	"fmt"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/api/pemfile"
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

// hasUnderscoreApart reports whether the host "_" gets another server than the default one. For nginx it is a name like any other.
func (l *Listener) hasUnderscoreApart() bool {
	for _, s := range l.Servers {
		if slices.ContainsFunc(s.Own["server_name"], func(d *Directive) bool { return slices.Contains(d.Args, "_") }) {
			return s != l.Fallback
		}
	}
	return false
}

func IsHost(name string) bool {
	return len(name) <= 253 && !slices.ContainsFunc(strings.Split(name, "."), func(label string) bool {
		return label == "" || len(label) > 63 || strings.Trim(label, "abcdefghijklmnopqrstuvwxyz0123456789-_") != ""
	})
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

// InDir returns the whole path of a file that the configuration names.
func (all *Site) InDir(name string) string {
	if path.IsAbs(name) {
		return name
	}
	return path.Join(all.file.Dir, name)
}

func (rd *reader) addCertificates(l *Listener) {
	p := &rd.site.Proxy
	var unusable [][2]string
	for _, s := range append([]*Server{l.Fallback}, l.Servers...) {
		keys := s.All("ssl_certificate_key")
		for i, d := range s.All("ssl_certificate") {
			pair := [2]string{rd.site.InDir(d.Arg(0)), ""}
			if i < len(keys) {
				pair[1] = rd.site.InDir(keys[i].Arg(0))
			}
			if slices.Contains(p.Certificates, pair) || slices.Contains(unusable, pair) {
				continue
			}
			if err := checkPair(pair); err != nil {
				unusable = append(unusable, pair)
				rd.log.Report(d, "HTTPS lacks this certificate until you add it to proxy: "+err.Error())
			} else {
				p.Certificates = append(p.Certificates, pair)
			}
		}
	}
	if p.Certificates == nil {
		p.Certificates, p.Disabled = unusable, true
		rd.log.Report(l.d, "there is no HTTPS without a certificate, so its options in proxy are comments: convert as a user who can read the certificate, or name it there by hand")
	}
}

func checkPair(pair [2]string) error {
	for _, name := range pair {
		if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() { // reading a pipe might never end
			return fmt.Errorf("%s is not a file", name)
		}
	}
	_, err := pemfile.KeyPair(pair[0], pair[1])
	return err
}

// LostName is the name of a guarded server that has no routes. The default server must not get its requests,
// since it may pass them to the same application.
type LostName struct {
	Directive *Directive
	Hosts     *pattern.Pattern // at least those that the name stands for
	Reason    string
}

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
func (l *Listener) denyServers(others []*Server) {
	isTaken := map[string]bool{"": true, "_": true}
	for _, s := range l.Servers {
		for _, d := range s.Own["server_name"] {
			for _, name := range d.Args {
				isTaken[name] = true
			}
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

// HasManyHeaders reports whether a server's routes would repeat many headers. The proxy's section can have them only
// without redirect_https, whose responses would get them too.
func (s *Server) HasManyHeaders() bool {
	return len(s.All("add_header"))*len(slices.Concat(s.Locations, s.Regexes)) > 20
}

func (s *Server) ReadsUnderscores() bool {
	return s.IsOn("underscores_in_headers") || s.Last("ignore_invalid_headers").Arg(0) == "off"
}
