package nginx

import (
	"os"
	"slices"
	"strings"
)

// The rules of a location "/admin/" do not match "/admin". But while that directory exists, nginx redirects to it, and so the
// application never gets the request. The proxy would do that only for a directory whose index the client may have.

// guardedStem returns the path of such a location without its final slash, or "" if no directory exists there.
func (l *scope) guardedStem() string {
	s, stem := l.server, strings.TrimSuffix(l.path, "/")
	if stem == l.path || stem == "" || !l.mayReject() || l.addsSlash() || !s.hasUpstream {
		return ""
	}
	around, _ := s.descend(stem, true)
	root, rest := around.last("root"), stem
	if alias := around.alias(); alias != nil {
		rest = strings.TrimPrefix(stem, alias.path)
	}
	mayFallBack := around.own["try_files"] != nil || around.errorPage(404) != nil || len(around.script.steps)+len(s.script.steps) > 0
	if root == nil || around.handlerInForce() != nil || !mayFallBack {
		return ""
	}
	if info, err := os.Stat(root.Arg(0) + rest); err != nil || !info.IsDir() {
		return ""
	}
	s.stems[stem] = root
	return stem
}

// namesGuardedDirectory reports whether these requests are for a guardedStem, in the root that has its directory.
func (r request) namesGuardedDirectory() bool {
	root := r.server.stems[r.zone]
	return root != nil && r.exact && r.uri == vPath && r.scope.last("root") == root
}

// findsDirectoryFirst reports whether these arguments of try_files, if any, try no other file before the request's directory.
func findsDirectoryFirst(names []string) bool {
	i := slices.IndexFunc(names, func(name string) bool { return name != "$uri" })
	return names == nil || i >= 0 && names[i] == "$uri/"
}
