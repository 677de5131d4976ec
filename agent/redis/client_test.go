package redis

import (
	"strconv"
	"testing"
)

// Nothing that a client tells about itself adds a line or a field to CLIENT LIST.
func TestClient_namesStayOneField(t *testing.T) {
	t.Parallel()
	_, addr := serve(t, &owner{})
	c := dial(t, addr)
	const cannot = " cannot contain spaces, newlines or special characters.\r\n"
	for _, bad := range []string{"a\nid=9", "a db=9", "\x1b[2J", "\u009b2J"} {
		c.send(encode("CLIENT", "SETINFO", "lib-name", bad) + encode("CLIENT", "SETINFO", "LIB-VER", bad))
		c.want("-ERR lib-name" + cannot + "-ERR LIB-VER" + cannot)
		c.send(encode("CLIENT", "SETNAME", bad) + encode("HELLO", "2", "SETNAME", bad))
		c.want("-ERR Client names" + cannot + "-ERR Client names" + cannot)
	}
	c.send(encode("CLIENT", "SETINFO", "a\nb", "x") + "CLIENT SETINFO lib-name go-redis(,go1.26)\nCLIENT SETINFO lib-ver 9.1\nCLIENT LIST\n")
	line := "id=1 name= db=0 resp=2 lib-name=go-redis(,go1.26) lib-ver=9.1\n"
	c.want("-ERR Unrecognized option 'a b'\r\n+OK\r\n+OK\r\n$" + strconv.Itoa(len(line)) + "\r\n" + line + "\r\n")
}
