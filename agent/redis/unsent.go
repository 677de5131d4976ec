package redis

import "github.com/rondel-project/rondel/agent/redis/resp"

// unsent is the rest of a long reply. It goes through the buffer as the client reads, and so is never copied
// as a whole. Nothing else is added to the buffer until it has ended.
type unsent struct {
	pieces [][]byte // in the client's version of the protocol
	memory int
}

// isBackedUp reports whether something has to be sent before another reply is added.
func (c *Conn) isBackedUp() bool { return len(c.out) >= maxReplies || len(c.unsent.pieces) > 0 }

// addAll adds a reply in pieces, which it may change. Each is an item, or several values.
func (c *Conn) addAll(pieces [][]byte) {
	if len(pieces) > 0 {
		c.s.errors.count(pieces[0])
	}
	for i, piece := range pieces {
		if c.version == 2 {
			pieces[i] = resp.ForVersion2(piece[:len(piece):len(piece)], 0)
		} else {
			resp.ForVersion3(piece)
		}
		c.unsent.memory += argumentMemory + len(piece)
	}
	c.addRaw(pieces)
}

// addRaw adds bytes as they are.
func (c *Conn) addRaw(pieces [][]byte) {
	if len(c.unsent.pieces) > 0 {
		pieces = append(c.unsent.pieces, pieces...)
	}
	c.unsent.pieces = pieces
	c.fill()
}

// fill moves what is unsent to the buffer, as far as there is room.
func (c *Conn) fill() {
	u := &c.unsent
	for len(u.pieces) > 0 && len(c.out) < bufferSize {
		if c.out == nil {
			c.out = newBuffer()[:0]
		}
		n := min(len(u.pieces[0]), bufferSize-len(c.out))
		c.out = append(c.out, u.pieces[0][:n]...)
		if u.pieces[0] = u.pieces[0][n:]; len(u.pieces[0]) == 0 {
			u.pieces[0], u.pieces = nil, u.pieces[1:]
		}
	}
	if len(u.pieces) == 0 {
		*u = unsent{}
	}
}
