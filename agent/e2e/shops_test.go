package e2e

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// instance is an application that responds with its address.
type instance struct {
	addr   string
	status atomic.Int32 // of all paths but /health
}

func listenAt(t *testing.T, addr string, status int32) *instance {
	t.Helper()
	l, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	in := &instance{addr: addr}
	in.status.Store(status)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/health" {
			w.WriteHeader(int(in.status.Load()))
		}
		_, _ = io.WriteString(w, addr)
	})}
	go func() { _ = server.Serve(l) }()
	t.Cleanup(func() { _ = server.Close() })
	return in
}

// newShops starts three agents with an instance each, and waits until every proxy uses all of them.
func newShops(t *testing.T, options string) (c cluster, shops []*instance) {
	t.Helper()
	c = unstarted(t, 3)
	for _, n := range c {
		host, port, _ := net.SplitHostPort(n.Place.App())
		shops = append(shops, listenAt(t, n.Place.App(), http.StatusOK))
		n.Args = append(n.Args, withConfig(t, fmt.Sprintf("service \"shop\" {\naddress = %q\nport = %s\ncheck {\nhttp = \"/health\"\nrise = 1\n}\n}\n%s", host, port, options)))
	}
	c.startAll(t)
	c.servedBy(t, shops...)
	return c, shops
}

// servedBy waits until new visitors at each agent get these instances, and no other.
func (c cluster) servedBy(t *testing.T, want ...*instance) {
	t.Helper()
	for _, n := range c {
		until(t, soon, n.Name+" uses the instances", func(context.Context) error {
			seen := map[string]bool{}
			for range 10 * len(want) {
				addr, err := newBrowser().get(n)
				if err != nil {
					return err
				}
				seen[addr] = true
			}
			for _, in := range want {
				if !seen[in.addr] || len(seen) != len(want) {
					return fmt.Errorf("it uses %v", seen)
				}
			}
			return nil
		})
	}
}

type browser struct {
	http.Client
	user string // sent in the header User
}

func newBrowser() *browser {
	jar, _ := cookiejar.New(nil) // fails only with options
	return &browser{Client: http.Client{Jar: jar, Timeout: later}}
}

// get returns the address of the instance that has responded. All proxies have one name, as behind DNS.
func (b *browser) get(at *node) (string, error) {
	b.Transport = &http.Transport{DisableKeepAlives: true, DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, at.Place.Proxy())
	}}
	response, err := b.Do(&http.Request{URL: &url.URL{Scheme: "http", Host: "shop.example", Path: "/"}, Header: http.Header{"User": {b.user}}})
	if err != nil {
		return "", err
	}
	body, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", response.Status, body)
	}
	return string(body), errors.Join(err, response.Body.Close())
}

// crowd sends new visitors to all agents until the test ends.
func (c cluster) crowd(t *testing.T) {
	var visitors sync.WaitGroup
	t.Cleanup(visitors.Wait)
	for _, n := range c {
		visitors.Go(func() {
			for ; t.Context().Err() == nil; <-time.After(30 * time.Millisecond) {
				_ = n.visit(t.Context(), "/") // the agents count the errors
			}
		})
	}
}

// says waits until a command at the agent exits with a code and prints all the texts. It returns the output.
func (n *node) says(t *testing.T, command string, code int, texts ...string) (output string) {
	t.Helper()
	until(t, soon, "`"+command+"` at "+n.Name, func(context.Context) error {
		var err error
		output, err = n.runs(t, command, code, texts...)
		if err != nil {
			<-time.After(300 * time.Millisecond) // each attempt is a process
		}
		return err
	})
	return output
}

// runs is one attempt of says.
func (n *node) runs(t *testing.T, command string, code int, texts ...string) (string, error) {
	t.Helper()
	out, errs, got := rondel(t, append(strings.Fields(command), "-http-addr="+n.url())...)
	for _, text := range append(texts, "") {
		if got != code || !strings.Contains(out+errs, text) {
			return "", fmt.Errorf("`%s`: exit code %d, want %d and %q:\n%s", command, got, code, text, out+errs)
		}
	}
	return out + errs, nil
}

// fetch returns a response of the agent's API.
func (n *node) fetch(path string) (string, error) {
	response, err := http.Get(n.url() + path)
	if err != nil {
		return "", err
	}
	body, err := io.ReadAll(response.Body)
	return string(body), errors.Join(err, response.Body.Close())
}

// shows waits until a response of the agent's API contains a text.
func (n *node) shows(t *testing.T, path, text string) {
	t.Helper()
	until(t, soon, n.Name+" shows "+text, func(context.Context) error {
		body, err := n.fetch(path)
		if !strings.Contains(body, text) {
			return errors.Join(err, fmt.Errorf("%s has %.2000s", path, body))
		}
		return nil
	})
}
