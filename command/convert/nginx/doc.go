// Package nginx translates a configuration of nginx into routes that answer the same.
//
// It follows nginx's own steps with a request of which only the host, the scheme and a zone of paths are known. Where
// a location or a condition depends on more, it follows both ways, and each ends in a rule for package draft.
// Whatever it cannot keep gets a message, and a guard that it cannot keep denies its requests.
//
// Each layer imports only those above it in this list:
//
//	tmpl       texts with marks for the parts of a request
//	site       the file as it was read; nothing changes it once requests are followed
//	request    a set of requests, its variables, and what their ways have shown
//	answer     building, merging and checking the answer to such a set
//	condition  dividing a set by a test
//	render     turning finished answers into rules
//
// This package has only what leads back to the choice of a location, with a file for each phase of nginx:
//
//	hosts.go, zones.go    the requests that are followed
//	rewrite.go            set, rewrite, return and if
//	find_location.go      the choice of a location, and internal redirects
//	access.go             address rules and logins
//	content.go            try_files, and the choice of a handler
//	files.go, index.go    files, and the index of a directory
//	fastcgi.go, proxy.go  scripts and upstreams
//	error_page.go         errors
//	new_paths.go          the rules for a path that a rewrite or a fallback has made
//	lost_jumps.go         the rewrites, fallbacks and locations that no route can apply
//
// site.Note reports a difference, which changes the exit code. site.Remark is only advice. Each feature has a recorded case in
// testdata, a file for nginx beside its output; "go test -update" writes that output.
//
// A fault that only a generated file shows gets a denial or a message. A new translation needs a published file.
package nginx
