//go:build apps

package apps

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/internal/agents"
)

// Each request reaches another agent than the one before.
func TestSocketIOPolling(t *testing.T) {
	s := newSite(t)
	if *control { // without proxies, only one instance is sticky
		s.machines = s.machines[:1]
	}
	s.proxiesOnly = !*control
	s.serve(func(m *machine) agents.Program {
		p := s.node(m)
		p.Args = []string{s.testdata("node/polling.cjs")}
		return p
	})
	for range 6 { // the agents learn how keys are named
		s.users(func(u *user) { u.post("/login"); u.get("/") })
	}
	for range 3 {
		s.users(func(u *user) { // the handshake sets the session's cookie
			u.handshake().chat()
		})
		s.users(func(u *user) { // a page does, and a login replaces it while the connection is open
			u.get("/")
			connection := u.handshake()
			connection.chat()
			u.post("/login").status(http.StatusOK)
			connection.notify()
		})
		s.users(func(u *user) { // the response to a login overwrites the cookies of a parallel handshake
			u.get("/")
			u.besideLogin(u.handshake).chat()
		})
	}
	s.users(func(u *user) {
		u.post("/login").status(http.StatusOK)
		u.checkAtOwner()
		u.handshake().chat()
		u.checkAtOwner()
	})
	s.checkWarnings()
}

// checkAtOwner requires that the user's instance is on the machine that owns their session's key.
func (u *user) checkAtOwner() {
	instance, id, _ := strings.Cut(u.get("/").shows(".*"), " ")
	for _, a := range u.cluster {
		location, err := a.API.Ring().Locate(u.Context(), "key:0:sess:"+id)
		u.check(err)
		if (a.Place.App() == instance) != (a.Name == location.Owner) {
			u.Errorf("%s is at %s, and their key at %s", u.name, instance, location.Owner)
		}
	}
}

// besideLogin logs in with the cookies that the browser had before a handshake.
func (u *user) besideLogin(handshake func() polling) polling {
	login, err := http.NewRequest(http.MethodPost, origin+"/login", nil)
	u.check(err)
	for _, cookie := range u.client.Jar.Cookies(login.URL) {
		login.AddCookie(cookie)
	}
	connection := handshake()
	response := u.read(u.client.Transport.RoundTrip(login)).response
	u.client.Jar.SetCookies(login.URL, response.Cookies())
	return connection
}

// polling is a connection of Socket.IO's transport of that name. See [socket] for its packets.
type polling struct {
	*user
	path string
}

func (u *user) handshake() polling {
	const path = "/socket.io/?EIO=4&transport=polling"
	return polling{u, path + "&sid=" + u.get(path).shows(`"sid":"([^"]+)"`)}
}

// chat connects to the main namespace, and gets a message.
func (p polling) chat() {
	p.read(p.client.Post(origin+p.path, "text/plain", strings.NewReader("40"))).shows("^ok$")
	p.await("40")
	p.notify()
}

// notify has the process of the user's pages send a message.
func (p polling) notify() {
	p.post("/notify?text=" + p.name).status(http.StatusOK)
	p.await(`42["notified","` + p.name + `"]`)
}

// await polls until a packet has the prefix.
func (p polling) await(prefix string) {
	for {
		packets := strings.Split(p.get(p.path).shows(".*"), "\x1e")
		if slices.ContainsFunc(packets, func(packet string) bool { return strings.HasPrefix(packet, prefix) }) {
			return
		}
	}
}
