//lint:file-ignore SA1019 It measures what is deprecated there, too.

package http2

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/binary"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"golang.org/x/sys/unix"

	"github.com/rondel-project/rondel/agent/protocol/http1"
)

// The benchmarks below compare this package with golang.org/x/net/http2. The results are in
// doc.go. The processor time includes the other side, which is the same in both cases.

const (
	benchStreams = 10 // simultaneous requests on a connection
	benchBody    = 1 << 10
)

// BenchmarkServer answers requests of clients that use TLS.
func BenchmarkServer(b *testing.B) {
	body := strings.Repeat("x", benchBody)
	b.Run("this package", func(b *testing.B) {
		response := []byte("HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nContent-Length: 1024\r\nDate: Mon, 02 Jan 2006 15:04:05 GMT\r\n\r\n" + body)
		benchmarkServer(b, func(nc net.Conn) {
			var streams sync.WaitGroup
			defer streams.Wait()
			NewServer(nc, ServerOptions{
				Head: 64 << 10, Streams: 100, Header: time.Minute, Idle: time.Minute, Write: time.Minute,
				Serve: func(stream net.Conn) {
					streams.Go(func() {
						defer stream.Close()
						c, q := http1.NewConn(stream, 8<<10), http1.Request{}
						for {
							head, err := c.ReadHead(http1.Limits{Head: 64 << 10})
							if err != nil || q.Parse(head) != nil {
								return
							}
							if _, err := c.Write(response); err != nil {
								return
							}
						}
					})
				},
			}).Run()
		})
	})
	b.Run("x/net", func(b *testing.B) {
		var s http2.Server
		benchmarkServer(b, func(nc net.Conn) {
			s.ServeConn(nc, &http2.ServeConnOpts{Handler: http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
				w.Header().Set("Content-Type", "text/plain")
				w.Header().Set("Content-Length", "1024")
				io.WriteString(w, body)
			})})
		})
	})
}

// benchmarkServer measures how serve answers small requests, several at a time.
func benchmarkServer(b *testing.B, serve func(net.Conn)) {
	addr := benchListen(b, serve)
	var text strings.Builder
	he := hpack.NewEncoder(&text)
	he.SetMaxDynamicTableSize(0) // a fixed length, so that the same bytes are valid for each request
	for _, f := range [][2]string{
		{":method", "GET"}, {":scheme", "https"}, {":authority", "shop.example.com"}, {":path", "/index.html"}, {"user-agent", "bench"},
		{"accept", "*/*"}, {"cookie", "RONDEL=0123456789abcdef0123456789abcdef.0123456789a"},
	} {
		he.WriteField(hpack.HeaderField{Name: f[0], Value: f[1]})
	}
	block := text.String()
	benchmarkCPU(b, func(pb *testing.PB) error {
		nc, err := tls.Dial("tcp", addr, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h2"}})
		if err != nil {
			return err
		}
		defer nc.Close()
		fr := http2.NewFramer(nc, nil)
		io.WriteString(nc, http2.ClientPreface)
		fr.WriteSettings()
		br, id, out := bufio.NewReaderSize(nc, 32<<10), uint32(1), []byte(nil)
		for n := 0; pb.Next(); n++ {
			if n%benchStreams != 0 {
				continue
			}
			out = append(out[:0], 0, 0, 4, byte(http2.FrameWindowUpdate), 0, 0, 0, 0, 0, 0, 0, benchStreams*benchBody>>8, 0)
			for range benchStreams {
				out = append(out, 0, byte(len(block)>>8), byte(len(block)), byte(http2.FrameHeaders), 0x5) // the end of stream and headers
				out = append(binary.BigEndian.AppendUint32(out, id), block...)
				id += 2
			}
			if _, err := nc.Write(out); err != nil {
				return err
			}
			for ended := 0; ended < benchStreams; {
				head, err := br.Peek(9)
				if err != nil {
					return err
				}
				kind, flags, size := http2.FrameType(head[3]), head[4], int(head[0])<<16|int(head[1])<<8|int(head[2])
				if (kind == http2.FrameData || kind == http2.FrameHeaders) && flags&1 != 0 {
					ended++
				}
				if kind == http2.FrameSettings && flags == 0 {
					fr.WriteSettingsAck()
				}
				if _, err := br.Discard(9 + size); err != nil {
					return err
				}
			}
		}
		return nil
	})
}

// BenchmarkClient sends requests to an instance that uses TLS.
func BenchmarkClient(b *testing.B) {
	body := strings.Repeat("x", benchBody)
	var s http2.Server
	addr := benchListen(b, func(nc net.Conn) {
		s.ServeConn(nc, &http2.ServeConnOpts{Handler: http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			w.Header().Set("Content-Length", "1024")
			io.WriteString(w, body)
		})})
	})
	dial := func(EventLoop) (net.Conn, error) {
		return tls.Dial("tcp", addr, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h2"}})
	}
	b.Run("this package", func(b *testing.B) {
		var all sync.WaitGroup
		c := NewClient(ClientOptions{
			Dial: dial, Secure: true, Go: all.Go,
			Limits: func() Limits { return Limits{64 << 10, time.Minute, time.Minute, time.Minute} },
		})
		request := []byte("GET /index.html HTTP/1.1\r\nHost: shop.example.com\r\nUser-Agent: bench\r\nAccept: */*\r\n\r\n")
		benchmarkCPU(b, func(pb *testing.PB) error {
			nc, err := c.Dial(nil, false)
			if err != nil {
				return err
			}
			defer nc.Close()
			in, r := http1.NewConn(nc, 16<<10), http1.Response{}
			for pb.Next() {
				if _, err := in.Write(request); err != nil {
					return err
				}
				head, err := in.ReadHead(http1.Limits{Head: 64 << 10})
				if err == nil {
					err = r.Parse(head, []byte("GET"))
				}
				if err != nil {
					return err
				}
				var body http1.Body
				body.Begin(r.Framing, r.Length, true, nil)
				for !body.Done() {
					if _, _, err := body.Next(in, nil); err != nil {
						return err
					}
				}
			}
			return nil
		})
		c.Close()
		all.Wait()
	})
	b.Run("x/net", func(b *testing.B) {
		t := &http2.Transport{DialTLSContext: func(context.Context, string, string, *tls.Config) (net.Conn, error) { return dial(nil) }}
		benchmarkCPU(b, func(pb *testing.PB) error {
			for pb.Next() {
				q, err := http.NewRequest("GET", "https://shop.example.com/index.html", nil)
				if err != nil {
					return err
				}
				resp, err := t.RoundTrip(q)
				if err != nil {
					return err
				}
				if _, err := io.Copy(io.Discard, resp.Body); err != nil {
					return err
				}
				resp.Body.Close()
			}
			return nil
		})
		t.CloseIdleConnections()
	})
}

// benchListen serves connections over TLS until the benchmark ends, and returns their
// address.
func benchListen(b *testing.B, serve func(net.Conn)) string {
	lender := httptest.NewTLSServer(nil) // provides a certificate
	lender.Close()
	ln, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: lender.TLS.Certificates, NextProtos: []string{"h2"}})
	if err != nil {
		b.Fatal(err)
	}
	var all sync.WaitGroup
	all.Go(func() {
		for {
			nc, err := ln.Accept()
			if err != nil {
				return
			}
			all.Go(func() {
				defer nc.Close()
				if nc.(*tls.Conn).Handshake() == nil {
					serve(nc)
				}
			})
		}
	})
	b.Cleanup(func() { ln.Close(); all.Wait() })
	return ln.Addr().String()
}

// benchmarkCPU runs f in parallel and reports the processor time for each request.
func benchmarkCPU(b *testing.B, f func(*testing.PB) error) {
	used := func() int64 {
		var u unix.Rusage
		if err := unix.Getrusage(unix.RUSAGE_SELF, &u); err != nil {
			b.Fatal(err)
		}
		return u.Utime.Nano() + u.Stime.Nano()
	}
	b.ReportAllocs()
	b.SetParallelism(benchStreams)
	b.ResetTimer()
	before := used()
	b.RunParallel(func(pb *testing.PB) {
		if err := f(pb); err != nil {
			b.Error(err)
		}
	})
	b.ReportMetric(float64(used()-before)/float64(b.N), "cpu-ns/op")
}
