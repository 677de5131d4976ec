// Package route holds the options of the proxy and its routes, and finds the route of
// a request.
//
// It owns one struct for each block of the configuration, with the name, the default
// and the rule of each option: agent/config fills them, the proxy reads them. Add a new
// option there; rules between several options are in rules.go. Table has the routes in
// their order of precedence (index.go). A Site is the table as one request sees it: it finds the route (spelling.go),
// and the other routes whose rules hold (site.go, guard.go). template.go fills in placeholders. Targets are the addresses to which a route redirects.
//
// It promises that nothing here changes once it is in force, that matching does not lock,
// and allocates only for a path that it has to clean or match against a pattern, and that Validate names every problem at once.
//
// It knows no instances and no sessions: see packages balance and affinity.
package route
