package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"strconv"
	"time"
)

// browsers is the number of sessions. Users take turns with them, so that the result for few users
// does not depend on where their sessions happen to be.
const browsers = 96

// writeEvery is the number of pages of which one changes the session. The others renew it.
const writeEvery = 5

// browser has one HTTP/2 connection to one host, and cookies.
type browser struct {
	client        http.Client
	url           string
	hashed        bool // its session's key is a hash
	pages, writes int
}

// logIn creates the site's browsers, spread evenly over its hosts, and their sessions.
func (s *site) logIn(ctx context.Context) error {
	trust, err := clientTLS(s.cert)
	if err != nil {
		return err
	}
	instances := len(s.hosts)
	if s.local {
		instances = 1
	}
	var earlier []*browser // from their sessions the agents learn how keys are named
	for i := range browsers {
		b := &browser{url: "https://" + s.hosts[i%len(s.hosts)].Addr}
		b.client.Timeout = 30 * time.Second
		b.client.Transport = &http.Transport{DialContext: s.outside.Dial, ForceAttemptHTTP2: true, TLSClientConfig: trust.Clone()}
		if i < len(s.hosts) {
			if err := s.await(ctx, func(context.Context) error { return b.reachInstances(instances) }); err != nil {
				return err
			}
		}
		b = b.newUser(i, false)
		if err := errors.Join(b.view(), b.view()); err != nil {
			return err
		}
		earlier = append(earlier, b)
	}
	s.browsers = make(chan *browser, browsers)
	for i, b := range earlier {
		s.browsers <- b.newUser(i, false)
	}
	_, err = s.browse(ctx, manyUsers, time.Second)
	return err
}

// newUser returns a browser without cookies that shares the connection. pages decides when it writes.
func (b *browser) newUser(pages int, hashed bool) *browser {
	user := &browser{client: b.client, url: b.url, hashed: hashed, pages: pages}
	user.client.Jar, _ = cookiejar.New(nil) // it never fails
	return user
}

// reachInstances returns an error unless the host's proxy balances between n instances.
func (b *browser) reachInstances(n int) error {
	seen := map[string]bool{}
	for range 10 * n {
		header, _, err := b.get("/health")
		if err != nil {
			return err
		}
		if seen[header.Get("Instance")] = true; len(seen) == n {
			return nil
		}
	}
	return fmt.Errorf("%s reaches %d of %d instances", b.url, len(seen), n)
}

// view loads the next page.
func (b *browser) view() error {
	b.pages++
	return b.load(b.pages%writeEvery == 0 || b.writes == 0)
}

// load loads a page, and checks that its session has every write.
func (b *browser) load(write bool) error {
	path := "/"
	if b.hashed {
		path = hashedPath
	}
	if write {
		path += "write"
		b.writes++
	}
	header, size, err := b.get(path)
	if err != nil {
		return err
	}
	if writes := header.Get("Writes"); size != pageSize || writes != strconv.Itoa(b.writes) {
		return fmt.Errorf("a page has %d bytes, and its session %q of %d writes", size, writes, b.writes)
	}
	return nil
}

// get returns the headers of a response, and the size of its body.
func (b *browser) get(path string) (http.Header, int64, error) {
	response, err := b.client.Get(b.url + path)
	if err != nil {
		return nil, 0, err
	}
	if response.StatusCode != http.StatusOK || response.ProtoMajor != 2 {
		text, err := io.ReadAll(response.Body)
		return nil, 0, errors.Join(fmt.Errorf("%s: %s %s: %.200q", b.url, response.Proto, response.Status, text), err, response.Body.Close())
	}
	size, err := io.Copy(io.Discard, response.Body)
	return response.Header, size, errors.Join(err, response.Body.Close())
}
