package nginx

import (
	"fmt"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/api/pemfile"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// server is a block "server".
type server struct {
	*scope
	names         []string                        // as routes write them
	claims        [][]string                      // the same, in groups: ".a.test" has two
	byName        map[string]*scope               // the named locations
	locations     []*scope                        // those with a path, at any depth
	partial       []*scope                        // those of them that are no zone
	internals     []*scope                        // those that clients cannot request
	spread        []*pattern.Pattern              // its expressions that are only lists of zones
	hasZones      map[*pattern.Pattern]bool       // the same
	loosened      []*scope                        // its locations whose expressions have no form in RE2
	hidden        []hidden                        // the paths of the rewrites in those that are left out
	lines         map[*pattern.Pattern]*directive // of its expressions for paths
	onlyRejects   map[*pattern.Pattern]bool       // the expressions that can open nothing where their pattern differs
	patterns      int                             // how many others it has
	hasScripts    bool
	tested        []string              // the variables in its conditions
	firstSets     map[string]*directive // by their variables
	literals      map[string][]string   // see findLiterals
	pathVariables []string              // see mayHavePath

	trustsFewer bool // than the proxy, so its clients may have other addresses there
}

func (rd *reader) readNames(s *server, l *listener) {
	s.claims = nil
	for _, d := range s.own["server_name"] {
		for _, written := range d.Args {
			name := strings.ToLower(written)
			bare := strings.TrimPrefix(strings.TrimPrefix(name, "*"), ".")
			switch {
			case name == "_" && !rd.isUnderscoreAName:
			case name == "" && s != l.fallback && s.isGuarded():
				l.denyName(d, "", "a route cannot be for requests without a host")
			case isHost(bare) && strings.HasPrefix(name, "."):
				s.claims = append(s.claims, []string{bare, "*" + name})
			case isHost(bare) && (name == bare || name == "*."+bare):
				s.claims = append(s.claims, []string{name})
			case !strings.ContainsAny(name, "~*$[") || s == l.fallback:
			case s.isGuarded():
				l.denyName(d, written, "a host is a name, which may begin with *.")
			default:
				rd.log.Report(d, fmt.Sprintf("requests for %s go to the default server: a host is a name, which may begin with *.", name))
			}
		}
	}
	s.names = slices.Concat(s.claims...)
	for _, name := range s.names {
		rd.site.named[name] = true
	}
}

// hasUnderscoreApart reports whether the host "_" gets another server than the default one. For nginx it is a name like any other.
func (l *listener) hasUnderscoreApart() bool {
	for _, s := range l.servers {
		if slices.ContainsFunc(s.own["server_name"], func(d *directive) bool { return slices.Contains(d.Args, "_") }) {
			return s != l.fallback
		}
	}
	return false
}

func isHost(name string) bool {
	return len(name) <= 253 && !slices.ContainsFunc(strings.Split(name, "."), func(label string) bool {
		return label == "" || len(label) > 63 || strings.Trim(label, "abcdefghijklmnopqrstuvwxyz0123456789-_") != ""
	})
}

// hosts returns which server has each name. Of two, the first has it, and the second loses all of that group.
func (l *listener) hosts() map[string]*server {
	byName := map[string]*server{"": l.fallback}
	taken := map[string]bool{} // also by the first half of a group that is lost
	take := func(name string) bool {
		isFree := !taken[name]
		taken[name] = true
		return isFree
	}
	for _, s := range l.servers {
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

// wider returns the host itself, then the wildcards that cover it from the longest, and then "" for any host.
func wider(host string) []string {
	list := []string{host}
	for rest, more := strings.TrimPrefix(host, "*."), true; more; {
		if _, rest, more = strings.Cut(rest, "."); more {
			list = append(list, "*."+rest)
		}
	}
	return append(list, "")
}

// inDir returns the whole path of a file that the configuration names.
func (all *Site) inDir(name string) string {
	if path.IsAbs(name) {
		return name
	}
	return path.Join(all.file.Dir, name)
}

func (rd *reader) addCertificates(l *listener) {
	p := &rd.site.proxy
	var unusable [][2]string
	for _, s := range append([]*server{l.fallback}, l.servers...) {
		keys := s.all("ssl_certificate_key")
		for i, d := range s.all("ssl_certificate") {
			pair := [2]string{rd.site.inDir(d.Arg(0)), ""}
			if i < len(keys) {
				pair[1] = rd.site.inDir(keys[i].Arg(0))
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
