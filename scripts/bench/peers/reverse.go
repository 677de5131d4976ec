package peers

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/scripts/bench/harness"
)

// ReverseRole runs the proxy of [Reverse]. A benchmark passes it to [harness.Main].
var ReverseRole = harness.Role{Name: "reverse", Run: serveReverse}

// Reverse is a plain httputil.ReverseProxy with a cookie, in the benchmark's own
// program.
func Reverse(name string) Peer {
	return Peer{Name: name, program: func(_ *agents.Group, s *Setting) (agents.Program, error) {
		p, err := ReverseRole.Program(s.Addr, s.TLS, s.Cert, s.Key, strings.Join(s.Instances, ","), strconv.FormatBool(s.H2C))
		p.Env = []string{"GOMAXPROCS=" + strconv.Itoa(s.Threads)}
		return p, err
	}}
}

func serveReverse(args []string) error {
	if len(args) != 6 {
		return fmt.Errorf("want 6 arguments, not %q", args)
	}
	addr, secure, cert, key, instances := args[0], args[1], args[2], args[3], strings.Split(args[4], ",")
	s := &http.Server{Handler: reverse(instances, args[5] == "true"), ReadHeaderTimeout: 10 * time.Second}
	if secure != "" {
		l, err := net.Listen("tcp", secure)
		if err != nil {
			return err
		}
		go s.ServeTLS(l, cert, key) //nolint:errcheck // both end with the process
	}
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return err
	}
	return s.Serve(l)
}

type instanceKey struct{}

// reverse forwards a request to the instance that its cookie names, or to the next one.
func reverse(instances []string, h2c bool) http.Handler {
	protocols := &http.Protocols{}
	protocols.SetHTTP1(!h2c)
	protocols.SetUnencryptedHTTP2(h2c)
	byName := map[string]int{}
	for i := range instances {
		byName[InstanceName(i)] = i
	}
	var turn atomic.Uint64
	p := &httputil.ReverseProxy{
		Transport: &http.Transport{MaxIdleConnsPerHost: 256, DisableCompression: true, Protocols: protocols},
		Rewrite: func(q *httputil.ProxyRequest) {
			q.SetXForwarded()
			i, _ := q.In.Context().Value(instanceKey{}).(int)
			q.Out.URL.Scheme, q.Out.URL.Host = "http", instances[i]
		},
	}
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		i, ok := 0, false
		if c, err := q.Cookie("SRV"); err == nil {
			i, ok = byName[c.Value], true
		} else if !errors.Is(err, http.ErrNoCookie) {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		if !ok {
			i = int(turn.Add(1) % uint64(len(instances)))
			w.Header().Set("Set-Cookie", "SRV="+InstanceName(i)+"; Path=/")
		}
		p.ServeHTTP(w, q.WithContext(context.WithValue(q.Context(), instanceKey{}, i)))
	})
}
