// Package accesslog writes one line per proxied request, as JSON or in the
// combined format of Apache and nginx, to a file or to one of the agent's own
// streams.
//
// It owns the format of a line, the buffers between the requests and the file, and the
// file itself, which it creates again if it was moved away.
//
// It promises that logging never waits for the file and allocates nothing. Lines stay in
// memory for a tenth of a second at most. If the file accepts no more, the buffers fill;
// further lines are dropped, and the agent's log has their number. A line is written
// completely or not at all, and nothing that a client sends can end a line, begin another
// or change a field. Lines are in the order in which requests end, except within that
// tenth of a second.
//
// It logs no passwords, no cookies, no session ids and no values of path parameters, and values of
// query parameters only if the configuration says so.
package accesslog
