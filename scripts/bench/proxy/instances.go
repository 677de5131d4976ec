package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/scripts/bench/load"
	"github.com/rondel-project/rondel/scripts/bench/peers"
)

// startEchoInstances starts n instances that return every message. They need more processor time
// than those of startInstances.
func (f *fleet) startEchoInstances(ctx context.Context, n int) ([]string, error) {
	addrs, err := agents.FreeAddrs(n)
	if err != nil {
		return nil, err
	}
	program, err := echoRole.Program(addrs...)
	if err != nil {
		return nil, err
	}
	p, err := f.group.Start(peers.Pin(program, f.load))
	if err != nil {
		return nil, err
	}
	f.instances = append(f.instances, p)
	return addrs, p.AwaitListener(ctx, "tcp", addrs[n-1])
}

// serveEchoes runs these instances, for WebSockets and for gRPC over HTTP/2 without TLS.
func serveEchoes(addrs []string) error {
	if len(addrs) == 0 {
		return errors.New("want addresses")
	}
	protocols := &http.Protocols{}
	protocols.SetHTTP1(true)
	protocols.SetUnencryptedHTTP2(true)
	errs := make(chan error, len(addrs))
	for i, addr := range addrs {
		s := &http.Server{Addr: addr, Protocols: protocols, Handler: echo(peers.InstanceName(i)), ReadHeaderTimeout: 10 * time.Second}
		go func() { errs <- s.ListenAndServe() }()
	}
	return <-errs
}

func echo(name string) http.HandlerFunc {
	return func(w http.ResponseWriter, q *http.Request) {
		out := http.NewResponseController(w)
		switch {
		case q.Method == http.MethodPost: // gRPC
			w.Header().Set("Content-Type", "application/grpc")
			w.Header().Set("Trailer", "Grpc-Status")
			for message := make([]byte, load.MessageLen); ; {
				if _, err := io.ReadFull(q.Body, message); err != nil {
					w.Header().Set("Grpc-Status", "0")
					return
				}
				copy(message[load.PrefixLen:], name)
				if _, err := w.Write(message); err != nil || out.Flush() != nil {
					return
				}
			}
		case q.Header.Get("Upgrade") == "":
			fmt.Fprintf(w, "%-1024s", name)
		default: // a WebSocket
			w.Header().Set("Connection", "Upgrade")
			w.Header().Set("Upgrade", "websocket")
			w.Header().Set("Sec-WebSocket-Accept", accept(q.Header.Get("Sec-WebSocket-Key")))
			w.WriteHeader(http.StatusSwitchingProtocols)
			c, in, err := out.Hijack()
			if err != nil {
				return
			}
			defer c.Close()
			io.Copy(struct{ io.Writer }{c}, in) //nolint:errcheck // until the connection ends
		}
	}
}
