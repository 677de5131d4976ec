package redis

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/rondel-project/rondel/agent/store/session"
)

func TestMakeSpace_keepsNoBufferThatItDoesNotCount(t *testing.T) {
	t.Parallel()
	value := bytes.Repeat([]byte("0123456"), 1<<20)
	c := &Conn{s: &Server{}}
	c.parser.MaxArgs, c.parser.MaxSize = 3, 2*session.MaxString
	var args [][]byte
	for rest := fmt.Appendf(nil, "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$%d\r\n%s\r\n", len(value), value); len(rest) > 0; {
		if !c.makeSpace() {
			t.Fatal("there is no memory for the command")
		}
		kept := len(c.in)
		for _, b := range c.outgrown {
			kept += len(b)
		}
		if int64(kept) > max(c.large, bufferSize) {
			t.Fatalf("the buffers have %d bytes, and %d count", kept, c.large)
		}
		n := copy(c.in[c.w:], rest)
		c.w, rest = c.w+n, rest[n:]
		n, args, _ = c.parser.Next(c.in[c.r:c.w])
		c.r += n
	}
	if len(args) != 3 || string(args[1]) != "k" || !bytes.Equal(args[2], value) {
		t.Errorf("the command has changed on its way through the buffers")
	}
}
