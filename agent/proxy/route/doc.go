// Package route holds the options of the proxy and its routes, and finds the route of
// a request.
//
// It owns one struct for each block of the configuration, with the name, the default
// and the rule of each option: agent/config fills them, the proxy reads them. Add a new
// option there; rules between several options are in rules.go. Table has the routes in
// their order of precedence (index.go). A Site is the table as one request sees it. It lists the routes that match
// a path (site.go), chooses the request's own (spelling.go), and bounds the work of both (work.go).
// template.go fills in placeholders. Targets are the addresses to which a route redirects.
//
// It promises that nothing here changes once it is in force, that matching does not lock,
// and allocates only for a path or a value that it has to decode, and that Validate names every problem at once.
//
// It does not decide which access rules hold: see package gate. It knows no instances and no sessions: see packages
// balance and affinity.
package route
