package page

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/rondel-project/rondel/command/demo/machines"
)

//go:embed page.html
var html []byte

// Page shows the demo's machines.
type Page struct {
	machines *machines.Machines
	listener net.Listener
	path     string // cannot be guessed: other users of this machine must not end processes of this one
	shop     *httputil.ReverseProxy
	agent    *httputil.ReverseProxy

	checking sync.Mutex // held during a check
	changing sync.Mutex // held while processes are started or killed, and guards endCheck
	endCheck context.CancelCauseFunc
}

// New returns a page at a free port of this machine.
func New(m *machines.Machines) (*Page, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("open the demo's page: %w", err)
	}
	front, err := url.Parse(m.Front.URL())
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	p := &Page{machines: m, listener: l, path: "/demo/" + rand.Text() + "/"}
	quiet := log.New(io.Discard, "", 0) // machines are killed on purpose
	// Each request has a connection of its own, since the last one may lead to a frozen agent.
	p.shop = &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(front) }, Transport: &http.Transport{DisableKeepAlives: true}, ErrorLog: quiet}
	p.agent = &httputil.ReverseProxy{
		FlushInterval: -1, // events are sent at once
		Rewrite:       p.toAgent, Transport: &http.Transport{DisableKeepAlives: true, DialContext: dialAgent}, ErrorLog: quiet,
		ModifyResponse: func(r *http.Response) error {
			r.Header.Del("Content-Security-Policy") // it forbids frames
			return nil
		},
	}
	return p, nil
}

// URL returns the page's address.
func (p *Page) URL() string { return "http://" + p.listener.Addr().String() + p.path }

// socketKey is the key of a context's value that names the socket for a request.
type socketKey struct{}

// toAgent addresses a request to an agent that serves, or else to one that runs. The page's path serves as a token:
// whoever knows it reaches the agent as an operator. Scripts of the shop can read it.
func (p *Page) toAgent(r *httputil.ProxyRequest) {
	agents := p.machines.Agents()
	i, ok := p.machines.Front.Serving()
	if !ok || !agents[i].Alive() {
		i = max(slices.IndexFunc(agents, (*machines.Process).Alive), 0)
	}
	r.SetURL(&url.URL{Scheme: "http", Host: p.machines.Place(i).HTTP()})
	r.Out.Header.Del("Origin")
	if subtle.ConstantTimeCompare([]byte(r.In.Header.Get("X-Rondel-Token")), []byte(p.path)) == 1 {
		r.Out.Header.Del("X-Rondel-Token")
		r.Out = r.Out.WithContext(context.WithValue(r.Out.Context(), socketKey{}, p.machines.Socket(i)))
	}
}

func dialAgent(ctx context.Context, network, address string) (net.Conn, error) {
	if socket, ok := ctx.Value(socketKey{}).(string); ok {
		network, address = "unix", socket
	}
	return new(net.Dialer).DialContext(ctx, network, address)
}

// Run serves until ctx ends.
func (p *Page) Run(ctx context.Context) error {
	mux := http.NewServeMux()
	mux.Handle("/", p.shop)
	mux.Handle("/ui/", p.agent)
	mux.Handle("/v1/", p.agent)
	mux.HandleFunc("GET "+p.path+"{$}", func(w http.ResponseWriter, _ *http.Request) { w.Write(html) })
	mux.HandleFunc("GET "+p.path+"machines", p.respond(func(context.Context, int) (any, error) { return p.list(), nil }))
	mux.HandleFunc("POST "+p.path+"kill", p.respond(p.kill))
	mux.HandleFunc("POST "+p.path+"start", p.respond(p.start))
	mux.HandleFunc("POST "+p.path+"check", p.respond(p.check))
	s := http.Server{Handler: protect(mux), ReadHeaderTimeout: 10 * time.Second}
	defer context.AfterFunc(ctx, func() { s.Close() })()
	if err := s.Serve(p.listener); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// protect refuses what the pages of other sites ask for, also if their name leads to this machine,
// and keeps the buttons out of their frames.
func protect(next http.Handler) http.Handler {
	next = http.NewCrossOriginProtection().Handler(next)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host := (&url.URL{Host: r.Host}).Hostname()
		if _, err := netip.ParseAddr(host); err != nil && host != "localhost" {
			http.Error(w, "this page has no name: open it by its IP address or as localhost", http.StatusForbidden)
			return
		}
		w.Header().Set("Content-Security-Policy", "frame-ancestors 'self'")
		w.Header().Set("Referrer-Policy", "no-referrer") // the shop must not learn the page's path
		next.ServeHTTP(w, r)
	})
}

type machine struct {
	Agent, Shop string
	Alive       bool // both are
	HasAgent    bool
}

func (p *Page) list() (out []machine) {
	shops := p.machines.Shops()
	for i, a := range p.machines.Agents() {
		out = append(out, machine{Agent: a.Name, Shop: shops[i].Name, Alive: a.Alive() && shops[i].Alive(), HasAgent: a.Alive()})
	}
	return out
}

// respond runs an action on the machine that ?machine= names, counted from 1.
func (p *Page) respond(do func(ctx context.Context, machine int) (any, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		n, err := strconv.Atoi(r.FormValue("machine"))
		if r.FormValue("machine") != "" && (err != nil || n < 1 || n > len(p.machines.Agents())) {
			http.Error(w, "there is no such machine", http.StatusNotFound)
			return
		}
		out, err := do(r.Context(), n-1)
		if err != nil {
			http.Error(w, err.Error(), http.StatusConflict)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(out) // an error means that the client has disconnected
	}
}
