// Package translate translates messages between HTTP/1.1 and the form that HTTP/2 and
// HTTP/3 share: header sections and data.
//
// [Incoming] and [Section] are for messages that arrive, [Outgoing] for those that are
// sent. A request that is malformed by RFC 9113 or RFC 9114 is an error. All others have one
// meaning in HTTP/1.1.
//
// It does not know frames, streams or compression: packages http2 and http3 do.
package translate
