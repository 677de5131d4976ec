package access

import (
	"path"
	"slices"
	"strings"
)

// applies says whether a rule applies to a name.
type applies int

const (
	always applies = iota
	perhaps
	never
)

// exemptionFrom lists all cases in which a client gets what it could not request directly.
func (e exchange) exemptionFrom(r refusal) applies {
	n, w, chosen := r.name, r.name.way, e.chosen(e.request)
	if chosen.route == nil {
		return always
	}
	isDefault := r.rule == "respond" && !r.by.isConditional()
	isRule := func(m match) bool { return m.route == r.by.route }
	isOwnGuard := slices.ContainsFunc(e.guards(e.request), isRule)
	isExceptedAt := func(at request) bool {
		return !slices.ContainsFunc(e.guards(at), isRule) && slices.ContainsFunc(e.covering(at), isRule)
	}
	isExcepted := isExceptedAt(e.request)
	isFrontController := n.file == chosen.FastCGI.Scripts[0] && e.services[chosen.Service] != noBackend

	switch {
	// The rules for such a path are about another application, apart from a respond that is not the host's default.
	case n.isUnlisted && (r.rule != "respond" || isDefault && r.by.prefix == "/" && !r.by.Exact):
		return never

	// The proxy cannot know whether an application takes a file that the client names for its front controller.
	case isFrontController && n.step == candidate && e.services[chosen.Service] == application && path.Base(e.request.path) == path.Base(n.file):
		return perhaps

	// Without a root for the request's host, the proxy sees none of the application's links.
	case (n.step == linkTarget || n.step == otherLink) && !e.hasRoot(e.request.host):
		return perhaps

	// A front controller serves open and protected pages alike. As /index.php/cart it has its own rules, except for respond.
	case isFrontController && slices.Contains([]step{catchAll, index, candidate, script}, n.step), n.step == spelledOut && (r.rule == "respond" || r.rule == "hide"):
		return never
	case n.step == spelledOut && r.rule == "forward_auth" && isOwnGuard:
		return perhaps
	case isFrontController && n.step == noSlash:
		return perhaps

	// So do the entries in logins.md, for a server that has let the request pass.
	case r.rule == "forward_auth" && isOwnGuard && n.step != finalQuery && n.step != asked &&
		(isFrontController || n.step == fallback || n.step == index && w.path == "/" || w.mapping == rewritten && !hasRestInPath(chosen.Rewrite)):
		return perhaps

	// A plain route's respond is a default for what no other route at or below its prefix takes.
	case isDefault && (n.step == asked || n.step == finalQuery) && r.by.route != chosen.route:
		return never
	case isDefault && chosen.isConditional() && isBelow(chosen.prefix, r.by.prefix) &&
		slices.Contains([]step{index, htmlFile, pageName, compressed, original, afterScript}, n.step) && w.mapping != rewritten:
		return never
	case isDefault && r.by.prefix == "/" && !r.by.Exact && (w.mapping == candidate || w.mapping == stripped):
		return never

	// An exception for /remote.php/dav frees that call of the script.
	case (n.step == script || n.step == spelledOut) && isExcepted && strings.HasPrefix(chosen.prefix, n.path+"/"):
		return never

	// One for /index.php/cart also frees /cart, from a rule that matches both names.
	case n.step == afterScript && isExcepted && strings.HasPrefix(chosen.prefix, strings.TrimSuffix(e.request.path, n.path)+"/"):
		return never

	// An exception for /login.html frees it from a rule that also covers /login. So does one for
	// /a.tar.gz, unless /a.tar exists.
	case isExcepted && (n.step == pageName || n.step == original && e.tree.resolve(w.root+n.file) == ""),
		n.step == pageName && isExceptedAt(n.at(n.path+path.Ext(w.file), n.query)):
		return perhaps

	// A rule for /docs/ does not match /docs, and a route without a root does not know that its application serves an index there.
	case n.step == index && w.mapping == stripped && chosen.Files.Root == "" && r.by.prefix == e.request.path+"/":
		return perhaps

	// A script that is listed by its exact name is not hidden.
	case r.rule == "hide" && e.services[chosen.Service] == fastCGI && slices.Contains(chosen.FastCGI.Scripts, w.file):
		return never

	// An agent does not ask another one for the links that the application there follows.
	case e.isRemote && e.got.fromApp && n.step != asked && w.file != "" && e.tree.resolve(w.root+w.file) != w.root+w.file:
		return perhaps
	}
	return always
}

func (s *site) hasRoot(host string) bool {
	return slices.ContainsFunc(s.routes, func(r *route) bool {
		return r.Files.Root != "" && slices.ContainsFunc(r.hosts, func(pattern string) bool { return hostMatches(pattern, host) })
	})
}

func hasRestInPath(rewrite string) bool {
	path, _, _ := strings.Cut(rewrite, "?")
	return strings.Contains(path, "{rest}")
}
