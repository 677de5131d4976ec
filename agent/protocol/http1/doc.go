// Package http1 implements HTTP/1.1 (RFC 9112): it reads message heads and bodies.
//
// [Conn] is a network connection with a receive buffer. [Request] and [Response] are
// parsed in place in that buffer. [Body] returns a body piece by piece, in the form in
// which it is forwarded.
//
// What it promises:
//
//   - Every message has one meaning. What two implementations might read differently is
//     refused, never repaired: two lengths, a length beside a transfer coding, bare line
//     feeds, folded lines, a space before the colon, control bytes, unusual chunk sizes.
//     So the instance sees the same message as the proxy. Two irregular forms are
//     accepted and normalized: equal repeated lengths, and chunk extensions. An application's
//     response may have more of them: see [Response.ParseUntidy].
//   - It accepts what net/http accepts, and reads it in the same way; fuzz tests compare
//     the two. There are three exceptions: empty lines before a request, targets that
//     net/url cannot parse, and announced trailers with forbidden names. The first and the
//     last are not forwarded.
//   - It allocates nothing for a field. Fields are slices of the receive buffer, valid until
//     the next read from the connection.
//   - One read and one write for each piece. Bytes are forwarded when they arrive, so event
//     streams are not delayed.
//
// It does not route, log, or start goroutines, and knows none of Rondel's own fields.
package http1
