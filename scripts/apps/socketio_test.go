//go:build apps

package apps

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/websocket"
)

func TestSocketIO(t *testing.T) {
	s := newSite(t)
	s.serve(s.node)
	users := s.users(loginByName)
	sockets := make([]socket, len(users))
	s.acrossKill(func(round int) {
		for i, u := range users {
			if round == 1 || i%3 == 0 { // only the users of the killed machine connect again
				sockets[i] = u.connect(s.machines[i%len(s.machines)])
			}
		}
		for _, speaker := range sockets {
			speaker.send(fmt.Sprintf(`42["say",%d]`, round))
			for _, listener := range sockets {
				listener.expect(fmt.Sprintf(`42["said",%q,%d]`, speaker.name, round))
			}
			speaker.get("/online").shows("^" + strings.Join(names, ",") + "$")
		}
	})
}

// socket speaks Socket.IO's protocol, whose packets begin with their type: 0 open, 2 ping, 3 pong,
// 40 connect, 42 event.
type socket struct {
	*user
	conn *websocket.Conn
}

func (u *user) connect(m *machine) socket {
	config, err := websocket.NewConfig("ws://"+m.App()+"/socket.io/?EIO=4&transport=websocket", origin)
	u.check(err)
	for _, cookie := range u.client.Jar.Cookies(config.Origin) {
		config.Header.Add("Cookie", cookie.String())
	}
	conn, err := config.DialContext(u.Context())
	u.check(err)
	u.Cleanup(func() { _ = conn.Close() }) // its machine may be dead
	u.check(conn.SetDeadline(time.Now().Add(patience)))
	s := socket{u, conn}
	s.expect("0")
	s.send("40")
	s.expect("40")
	return s
}

func (s socket) send(packet string) { s.check(websocket.Message.Send(s.conn, packet)) }

func (s socket) expect(prefix string) {
	s.Helper()
	var packet string
	s.check(websocket.Message.Receive(s.conn, &packet))
	if packet == "2" {
		s.send("3")
		s.expect(prefix)
	} else if !strings.HasPrefix(packet, prefix) {
		s.Fatalf("%s got %s, want %s", s.name, packet, prefix)
	}
}
