package check_test

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/catalog/check"
	"github.com/rondel-project/rondel/api"
)

// Probes of the instance's own address begin with a PROXY protocol header if its
// connections do. Probes of other addresses do not.
func TestRunner_preface(t *testing.T) {
	t.Parallel()
	const preface = "PROXY UNKNOWN\r\n"
	for name, tc := range map[string]struct {
		check api.ServiceCheck
		want  string
	}{
		"HTTP":              {api.ServiceCheck{HTTP: "/health"}, preface + "GET /health HTTP/1.1\r\n"},
		"TCP":               {api.ServiceCheck{TCP: ":0"}, preface},
		"TCP by port alone": {api.ServiceCheck{TCP: "0"}, preface},
		"HTTP elsewhere":    {api.ServiceCheck{HTTP: "http://localhost:0/health"}, "GET /health HTTP/1.1\r\n"},
		"TCP elsewhere":     {api.ServiceCheck{TCP: "localhost:0"}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ln, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			got := make(chan string, 100)
			done := make(chan struct{})
			go func() {
				defer close(done)
				for {
					nc, err := ln.Accept()
					if err != nil {
						return
					}
					br := bufio.NewReader(nc)
					b := make([]byte, len(tc.want))
					io.ReadFull(br, b)
					if tc.check.HTTP == "" {
						rest, _ := io.ReadAll(br)
						b = append(b, rest...)
					} else {
						http.ReadRequest(br)
						io.WriteString(nc, "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
					}
					got <- string(b)
					nc.Close()
				}
			}()
			t.Cleanup(func() { ln.Close(); <-done })
			_, port, _ := net.SplitHostPort(ln.Addr().String())
			c := tc.check
			c.Interval, c.Timeout = api.Duration(2*time.Minute), api.Duration(time.Minute)
			c.HTTP = strings.Replace(c.HTTP, ":0", ":"+port, 1)
			c.TCP = strings.Replace(c.TCP, "0", port, 1)
			r, _ := start(t)
			r.Set("a", check.Target{Addr: ln.Addr().String(), Preface: preface}, normal(t, c))
			select {
			case b := <-got:
				if b != tc.want {
					t.Errorf("begins with %q, want %q", b, tc.want)
				}
			case <-time.After(time.Minute):
				t.Fatal("no probe")
			}
		})
	}
}
