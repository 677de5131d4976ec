package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"os"
	"strconv"
	"time"
)

// browsers is the number of sessions. Users take turns with them, so that the result for few users
// does not depend on where their sessions happen to be.
const browsers = 96

// browser has one HTTP/2 connection to one host, and cookies.
type browser struct {
	client        http.Client
	url           string
	body          bytes.Buffer
	pages, writes int
}

// logIn creates the site's browsers, spread evenly over its hosts, and their sessions.
func (s *site) logIn(ctx context.Context) error {
	cert, err := os.ReadFile(s.cert)
	if err != nil {
		return err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(cert)
	s.browsers = make(chan *browser, browsers)
	for i := range browsers {
		b := &browser{url: "https://" + s.hosts[i%len(s.hosts)].Addr, pages: i}
		b.client.Timeout = 30 * time.Second
		b.client.Transport = &http.Transport{DialContext: s.outside.Dial, ForceAttemptHTTP2: true, TLSClientConfig: &tls.Config{RootCAs: roots, ServerName: "shop.example.com"}}
		if i < len(s.hosts) {
			if err := s.await(ctx, func(context.Context) error { return b.reachInstances(len(s.hosts)) }); err != nil {
				return err
			}
		}
		if b.client.Jar, err = cookiejar.New(nil); err != nil {
			return err
		}
		if err := b.view(); err != nil {
			return err
		}
		s.browsers <- b
	}
	return nil
}

// reachInstances returns an error unless the host's proxy balances between n instances.
func (b *browser) reachInstances(n int) error {
	seen := map[string]bool{}
	for range 10 * n {
		header, err := b.get("/health")
		if err != nil {
			return err
		}
		if seen[header.Get("Instance")] = true; len(seen) == n {
			return nil
		}
	}
	return fmt.Errorf("%s reaches %d of %d instances", b.url, len(seen), n)
}

// view loads a page, and checks that its session has every write.
func (b *browser) view() error {
	path := "/"
	if b.pages++; b.pages%5 == 0 || b.writes == 0 {
		path = "/write"
		b.writes++
	}
	header, err := b.get(path)
	if err != nil {
		return err
	}
	if writes := header.Get("Writes"); b.body.Len() != pageSize || writes != strconv.Itoa(b.writes) {
		return fmt.Errorf("a page has %d bytes, and its session %q of %d writes", b.body.Len(), writes, b.writes)
	}
	return nil
}

func (b *browser) get(path string) (http.Header, error) {
	response, err := b.client.Get(b.url + path)
	if err != nil {
		return nil, err
	}
	b.body.Reset()
	_, err = b.body.ReadFrom(response.Body)
	if err == nil && (response.StatusCode != http.StatusOK || response.ProtoMajor != 2) {
		err = fmt.Errorf("%s: %s %s: %.200q", b.url, response.Proto, response.Status, b.body.Bytes())
	}
	return response.Header, errors.Join(err, response.Body.Close())
}
