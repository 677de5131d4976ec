package proxyproto

import (
	"errors"
	"fmt"
	"io"
	"net/netip"
)

// MaxHeader is the length of the longest header that Read accepts. Addresses need at most
// 232 bytes; some balancers add fields, such as certificates.
const MaxHeader = 16 << 10

// ErrMalformed means that a connection begins with no header, or with an invalid one.
var ErrMalformed = errors.New("malformed PROXY protocol header")

// Header is the content of a header.
type Header struct {
	// Local means that the balancer itself has opened the connection, for example for a
	// health check. Version 1 cannot say that, and calls the client unknown.
	Local bool
	// Source is the client's address, and Destination the one that it connected to. Both are
	// invalid if the header has no IP addresses: then those of the connection count.
	Source, Destination netip.AddrPort
}

// Version is the version of a header.
type Version uint8

// The versions: one line of text, or binary.
const (
	V1 Version = 1
	V2 Version = 2
)

// start is the number of bytes that distinguish the versions. Every header is longer.
const start = len(signature)

// Read reads one header of either version. All errors except those of r wrap ErrMalformed.
func Read(r io.Reader) (Header, error) {
	buf := make([]byte, start, maxLine)
	if err := fill(r, buf); err != nil {
		return Header{}, err
	}
	if string(buf) == signature {
		return readBytes(r, buf)
	}
	return readLine(r, buf)
}

// Append appends the header to dst. If only one address is IPv4, both are written as IPv6.
func (v Version) Append(dst []byte, h Header) []byte {
	src, to := plain(h.Source), plain(h.Destination)
	if h.Local || !src.IsValid() || !to.IsValid() {
		src, to = netip.AddrPort{}, netip.AddrPort{}
	} else if src.Addr().Is4() != to.Addr().Is4() {
		src, to = wide(src), wide(to)
	}
	if v == V1 {
		return appendLine(dst, src, to)
	}
	return appendBytes(dst, h.Local, src, to)
}

// plain returns an IPv4 address in its own form, and without a zone, which is valid on one
// machine only.
func plain(a netip.AddrPort) netip.AddrPort {
	return netip.AddrPortFrom(a.Addr().Unmap().WithZone(""), a.Port())
}

func wide(a netip.AddrPort) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom16(a.Addr().As16()), a.Port())
}

// fill reads all of buf. It returns io.EOF if the connection ends before the first byte.
func fill(r io.Reader, buf []byte) error {
	_, err := io.ReadFull(r, buf)
	return err
}

// more reads n more bytes and appends them to buf.
func more(r io.Reader, buf []byte, n int) ([]byte, error) {
	old := len(buf)
	buf = append(buf, make([]byte, n)...)
	err := fill(r, buf[old:])
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	return buf, err
}

func malformed(what string) error { return fmt.Errorf("%w: %s", ErrMalformed, what) }
