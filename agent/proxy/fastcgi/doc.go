// Package fastcgi lets the proxy use a FastCGI server, such as php-fpm, like an HTTP/1.1 instance.
//
// A Conn takes a Call and one HTTP/1.1 request, and returns an HTTP/1.1 response. It runs in the
// instance's own agent, which sees the same scripts and links as the server. Health checks and
// other agents' proxies write the same bytes to it as the local proxy.
//
// It guarantees:
//
//   - Only a script that the route lists is run, and a wildcard matches only an existing file.
//   - At a host with access rules, a script other than the first runs only if Call.Decided has its paths.
//   - A request's headers become HTTP_ variables and CONTENT_TYPE, and never HTTP_PROXY.
//   - A connection carries one request, because php-fpm reserves a worker for each open one.
//   - With Whole, a script gets its whole body or does not start, whatever happens to its client.
//   - A response that the server has not ended is never passed on as complete.
//
// Over a netloop.Socket it never waits, not for the disk either: Write returns netloop.ErrAgain,
// and a goroutine continues.
package fastcgi
