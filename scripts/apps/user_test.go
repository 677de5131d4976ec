//go:build apps

package apps

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"strings"
)

const (
	origin   = "http://localhost" // the site's address as users see it; see [user.dial]
	password = "correct-horse-battery"
)

var names = []string{"Ann", "Bob", "Cyd", "Dan", "Eve", "Fay"}

// user is a browser.
type user struct {
	*site
	name   string
	client *http.Client
	turn   int
}

// users returns a user for each name, logged in.
func (s *site) users(login func(*user)) (all []*user) {
	for i, name := range names {
		jar, err := cookiejar.New(nil)
		s.check(err)
		u := &user{site: s, name: name, turn: i}
		u.client = &http.Client{Jar: jar, Timeout: patience, Transport: &http.Transport{DialContext: u.dial, DisableKeepAlives: true}}
		login(u)
		all = append(all, u)
	}
	return all
}

// dial connects to each instance and each proxy in turn, whatever the URL says. The proxies alone
// would keep a user at one instance, which hides state that is not shared.
func (u *user) dial(ctx context.Context, network, _ string) (net.Conn, error) {
	var addresses []string
	for _, m := range u.machines {
		if !u.proxiesOnly {
			addresses = append(addresses, m.App())
		}
	}
	for _, a := range u.cluster {
		addresses = append(addresses, a.Place.Proxy())
	}
	u.turn++
	return new(net.Dialer).DialContext(ctx, network, addresses[u.turn%len(addresses)])
}

func (u *user) get(path string) page {
	u.Helper()
	return u.read(u.client.Get(origin + path))
}

// navigate is get with the header by which a browser asks for a page.
func (u *user) navigate(path string) page {
	u.Helper()
	request, err := http.NewRequest(http.MethodGet, origin+path, nil)
	u.check(err)
	request.Header.Set("Accept", "text/html,*/*;q=0.8")
	return u.read(u.client.Do(request))
}

// post sends a form of names and values.
func (u *user) post(path string, pairs ...string) page {
	u.Helper()
	form := url.Values{}
	for i := 0; i < len(pairs); i += 2 {
		form.Set(pairs[i], pairs[i+1])
	}
	return u.read(u.client.PostForm(origin+path, form))
}

func (u *user) read(response *http.Response, err error) page {
	u.Helper()
	u.check(err)
	body, err := io.ReadAll(response.Body)
	u.check(err)
	u.check(response.Body.Close())
	return page{u, response, string(body)}
}

// page is a response, after redirects.
type page struct {
	user     *user
	response *http.Response
	body     string
}

func (p page) String() string {
	return fmt.Sprintf("%s at %s: %s\n%.2000s", p.user.name, p.response.Request.URL.Path, p.response.Status, strings.Join(strings.Fields(p.body), " "))
}

func (p page) status(want int) {
	p.user.Helper()
	if p.response.StatusCode != want {
		p.user.Fatalf("want status %d for %s", want, p)
	}
}

// shows requires status 200 and a match of the pattern, and returns its last group.
func (p page) shows(pattern string) string {
	p.user.Helper()
	p.status(http.StatusOK)
	match := regexp.MustCompile(pattern).FindStringSubmatch(p.body)
	if match == nil {
		p.user.Fatalf("want %q for %s", pattern, p)
	}
	return match[len(match)-1]
}
