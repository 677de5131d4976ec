package http2

import "net"

// Unread returns a connection that returns text before the bytes of nc.
func Unread(nc net.Conn, text string) net.Conn { return &prefixed{Conn: nc, prefix: text} }

// prefixed is a connection of which the first bytes were read already.
type prefixed struct {
	net.Conn
	prefix string
}

// Read implements net.Conn.
func (p *prefixed) Read(b []byte) (int, error) {
	if p.prefix != "" {
		n := copy(b, p.prefix)
		p.prefix = p.prefix[n:]
		return n, nil
	}
	return p.Conn.Read(b)
}

// CloseWrite ends this side's half.
func (p *prefixed) CloseWrite() error {
	if hc, ok := p.Conn.(interface{ CloseWrite() error }); ok {
		return hc.CloseWrite()
	}
	return p.Close()
}
