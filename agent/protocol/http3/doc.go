// Package http3 carries HTTP/1.1 over HTTP/3 connections from clients. Each stream with a
// request becomes an in-memory connection, as in package http2.
//
// It owns HTTP/3's frames, its control stream, and the rules of RFC 9114 for requests and
// responses. QUIC with its encryption, windows, losses and changes of the client's address is
// quic-go's. Package translate knows what HTTP/2 and HTTP/3 have in common.
//
// What it promises:
//
//   - Path, field values and bodies are not changed. A request that is malformed by RFC 9114
//     ends its stream and is not forwarded.
//   - A slow reader delays the writer. Reads and writes have deadlines, as on a socket.
//   - Closing an in-memory connection before the end of a message resets its stream.
//   - A client has a limited number of simultaneous requests. One that it cancels counts until
//     its handler has ended. Header sections, unread bodies and connections without a request
//     are limited, too.
//   - A listener that is closed keeps its UDP port until its last connection has ended.
//
// It does not use 0-RTT, in which requests could be repeated by others, nor server push and
// the dynamic table of QPACK.
//
// quic-go's own package http3 translates requests to those of net/http. Targets and fields
// would not arrive as they were sent.
package http3
