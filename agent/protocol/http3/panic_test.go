package http3

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"testing"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/rondel-project/rondel/agent/internal/contain"
	"github.com/rondel-project/rondel/agent/internal/contain/containtest"
)

func TestServe_panicResetsOneStream(t *testing.T) {
	t.Parallel()
	containtest.Expect(t, contain.HTTP3)
	p, _ := serve(t, Settings{Streams: 1}, ServerOptions{Serve: func(net.Conn) { panic("injected") }})
	for range 3 {
		s, err := p.q.OpenStreamSync(p.ctx)
		if err != nil {
			t.Fatal(err)
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		_, err = io.ReadAll(s)
		if reset, ok := errors.AsType[*quic.StreamError](err); !ok || reset.ErrorCode != codeInternal {
			t.Fatalf("%v, want a reset with H3_INTERNAL_ERROR", err)
		}
	}
}

func TestListen_panicFailsOneHandshake(t *testing.T) {
	t.Parallel()
	udp, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l, err := Listen(udp, Options{
		Settings: func() Settings { return Settings{Handshake: time.Minute} },
		TLS: &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			if hello.ServerName == "config" {
				panic("injected")
			}
			return &tls.Config{NextProtos: []string{Protocol}, GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { panic("injected") }}, nil
		}},
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"config", "certificate"} {
		_, err := quic.DialAddr(t.Context(), udp.LocalAddr().String(), &tls.Config{ServerName: name, NextProtos: []string{Protocol}}, &quic.Config{HandshakeIdleTimeout: time.Minute})
		if failed, ok := errors.AsType[*quic.TransportError](err); !ok || !failed.Remote {
			t.Errorf("%s: %v, want the server's alert", name, err)
		}
	}
	if err := l.Close(); err != nil {
		t.Error(err)
	}
}
