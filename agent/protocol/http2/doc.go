// Package http2 carries HTTP/1.1 over HTTP/2 connections. Each stream of a client becomes
// an in-memory connection with a request. Each request that is written to an in-memory
// connection of an instance becomes a stream.
//
// It owns HTTP/2 connections: their frames, header compression, windows, and the rules of
// RFC 9113 for requests and responses. [Server] is one connection from a client, [Client]
// has all connections to one instance. Their users read and write HTTP/1.1 on in-memory
// [net.Conn]s.
//
// What it promises:
//
//   - Path, field values and bodies are not changed. Field names are sent in lower case,
//     and several Cookie fields are joined. A request that is malformed by RFC 9113 ends
//     its stream and is not forwarded.
//   - A slow reader delays the writer: a window gets room when its bytes were read, and a
//     write waits for room. Reads and writes have deadlines, as on a socket.
//   - Trailers of responses are forwarded, announced or not. Those of requests are checked
//     and dropped, as with HTTP/1.1.
//   - After the peer has reset a stream, the next read or write returns an error. Closing
//     an in-memory connection before the end of a message resets its stream.
//   - [ErrUnprocessed] marks a request that the instance has certainly not processed.
//   - The memory and the answers that a peer can cause at no cost are limited: see
//     [Server].
//
// A connection has a goroutine, or is in an event loop: see [Loop] and [EventLoop].
//
// It does not decide about requests, and does not use server push or priorities. Package
// http1 parses HTTP/1.1.
//
// # Compared with golang.org/x/net/http2
//
// Frames, and the decompression of header sections, come from golang.org/x/net. Its server and
// transport could not replace this package when they were compared:
//
//   - They need more processor time. For a request over TLS with a response of 1 KiB, both
//     sides together take 15.7 µs with [Server] and 50 µs with x/net's server. With [Client]
//     they take 47 µs, and with x/net's transport 62 µs; in both cases the other side is
//     x/net's server. Repeat it with: make bench BENCH='^Benchmark(Server|Client)$'
//   - Their server accepts WebSockets (extended CONNECT, RFC 8441) only if the process runs
//     with GODEBUG=http2xconnect=1.
//   - Their handlers can reset a stream only with INTERNAL_ERROR. A gRPC client needs the
//     instance's code: CANCEL means something else to it.
package http2
