package fastcgi

import (
	"io"
	"net"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
)

func TestConn_logsNoCredentials(t *testing.T) {
	t.Parallel()
	near, far := net.Pipe()
	go func() {
		_, _ = far.Read(make([]byte, 1<<16))
		for _, b := range appendRecord(nil, typeStderr, "session_start(): sess_new1 key:cookie12 f('token34...') s:signed56 rondel78 in en") {
			_, _ = far.Write([]byte{b})
		}
		_ = far.Close()
	}()
	var log strings.Builder
	c := NewConn(near, "php", nil, hclog.New(&hclog.LoggerOptions{Output: &log}))
	if _, err := c.Write(append(newSite(t).Append(nil), "GET / HTTP/1.1\r\nHost: x\r\nCookie: session=cookie12; b=s%3Asigned56; lang=en\r\n"+
		"Authorization: Bearer token3456\r\nRondel-Session: rondel78\r\n\r\n"...)); err != nil {
		t.Fatal(err)
	}
	_, _ = io.ReadAll(c) // there is no response
	if want := "session_start(): sess_*** key:*** f('***...') s:*** *** in en"; !strings.Contains(log.String(), want) {
		t.Errorf("logged %q, want %q", log.String(), want)
	}
}
