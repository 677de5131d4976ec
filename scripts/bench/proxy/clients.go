package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/rondel-project/rondel/scripts/bench/load"
)

// clients creates n new clients at a peer, and checks that it is sticky: each client
// returns to its instance with its cookie, and together they use all instances.
func (st *runningPeer) clients(ctx context.Context, secure bool, n, instances int) ([]load.Client, error) {
	c := browser(false)
	defer c.CloseIdleConnections()
	url := "http://" + st.addr + "/1k"
	if secure {
		url = "https://" + st.tls + "/1k"
	}
	var out []load.Client
	seen := map[string]bool{}
	for len(out) < n || len(seen) < instances {
		if len(out) >= 20*n {
			return nil, fmt.Errorf("%d new clients use only %d of %d instances", len(out), len(seen), instances)
		}
		name, cookie, err := readInstance(ctx, c, url, "")
		if err != nil {
			return nil, err
		}
		if cookie == "" {
			return nil, fmt.Errorf("a new client got no cookie")
		}
		for range 5 {
			again, _, err := readInstance(ctx, c, url, cookie)
			if err != nil {
				return nil, err
			}
			if again != name {
				return nil, fmt.Errorf("not sticky: a client of %s was sent to %s", name, again)
			}
		}
		out, seen[name] = append(out, load.Client{Cookie: cookie, Want: name}), true
	}
	return out, nil
}

// browser returns a client with connections of its own.
func browser(h2 bool) *http.Client {
	return &http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{
		ForceAttemptHTTP2: h2,
		TLSClientConfig:   &tls.Config{InsecureSkipVerify: true, CurvePreferences: []tls.CurveID{tls.X25519}}, //nolint:gosec // the bench's own certificate
	}}
}

// readInstance returns the instance that responded and the cookies that it set.
func readInstance(ctx context.Context, c *http.Client, url, cookie string) (name, set string, err error) {
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return "", "", err
	}
	if cookie != "" {
		q.Header.Set("Cookie", cookie)
	}
	r, err := c.Do(q)
	if err != nil {
		return "", "", err
	}
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return "", "", err
	}
	if r.StatusCode != http.StatusOK || len(body) != 1024 {
		return "", "", fmt.Errorf("%s with %d bytes", r.Status, len(body))
	}
	var all []string
	for _, c := range r.Cookies() {
		all = append(all, c.Name+"="+c.Value)
	}
	return string(body[:load.NameLen]), strings.Join(all, "; "), nil
}
