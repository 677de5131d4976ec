package nginx

import (
	"os"
	"strings"

	"github.com/rondel-project/rondel/command/convert/pattern"
)

// lostName is the name of a guarded server that has no routes. The default server must not get its requests,
// since it may pass them to the same application.
type lostName struct {
	d      *directive
	hosts  *pattern.Pattern // at least those that the name stands for
	reason string
}

func (l *listener) denyName(d *directive, name, reason string) {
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
	l.lostNames = append(l.lostNames, lostName{d, pattern.Loosen(source, true), reason})
}

// denyServers denies the names of the guarded ones among the servers of another address.
func (l *listener) denyServers(others []*server) {
	isTaken := map[string]bool{"": true, "_": true}
	for _, s := range l.servers {
		for _, d := range s.own["server_name"] {
			for _, name := range d.Args {
				isTaken[name] = true
			}
		}
	}
	for _, s := range others {
		if !s.isGuarded() {
			continue
		}
		for _, d := range s.own["server_name"] {
			for _, name := range d.Args {
				if !isTaken[name] {
					l.denyName(d, name, "it listens at another address")
				}
			}
		}
	}
}

// denyNames returns the answers that come before those of the default server.
func (r request) denyNames(names []lostName) (answers []answer) {
	for _, name := range names {
		r.when.Host = "~" + name.hosts.Source
		a := r.deny(name.d, "the server has rules, and "+name.reason)
		a.At, a.Cites, a.Hint = place(name.d), nil, "other-server"
		answers = append(answers, a)
	}
	return answers
}
