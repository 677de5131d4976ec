package proxy

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/proxy/affinity"
	"github.com/rondel-project/rondel/agent/proxy/balance"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// keySite has an instance on each of four machines; the proxy is on the first. The last digit of
// a session's key is its slot, and the number of the machine that owns it.
type keySite struct {
	*rig
	t      *testing.T
	cookie string   // a format for the id
	stored []string // formats of the keys that a request uses; the last is the session's
	copies int
	route  route.Route
	apps   []balance.Info
	keys   *affinity.Keys
	users  int
}

func (s *keySite) Copies() int { return s.copies }

func (s *keySite) KeySlot(key string) uint16 {
	if id := key[max(0, len(key)-26):]; key != fmt.Sprintf(s.stored[len(s.stored)-1], id) {
		s.t.Errorf("the proxy looks for the key %q", key)
	}
	return uint16(key[len(key)-1] - '0')
}

func startKeySite(t *testing.T, change func(*keySite)) *keySite {
	s := &keySite{t: t, cookie: "PHPSESSID=%s", stored: []string{"PHPREDIS_SESSION:%s"}, copies: 3, route: route.DefaultRoute("shop")}
	s.keys = affinity.NewKeys(s)
	for n := 1; n <= 4; n++ {
		in := startH2App(t, false, func(w http.ResponseWriter, q *http.Request) {
			if q.URL.Path == "/login" {
				w.Header().Set("Set-Cookie", q.URL.RawQuery+"; Path=/")
			}
			_, _ = fmt.Fprint(w, n)
		}).instance(fmt.Sprint("a", n), "http1")
		in.Member, in.Local = member.ID(fmt.Sprint("m", n)), n == 1
		s.apps = append(s.apps, in)
	}
	change(s)
	sessions := newSessions()
	sessions.settled = time.Hour
	s.rig = startRig(t, setup{
		cfg: routeConfig(func(r *route.Route) { *r = s.route }), apps: s.apps, sess: sessions, options: func(o *Options) { o.Keys = s.keys },
	})
	s.visit(1, 3)
	s.visit(1, 3)
	return s
}

// visit logs a new user in at a machine, and returns the machines of their next two requests.
func (s *keySite) visit(at, owner int) (machines string) {
	s.users++
	id := fmt.Sprintf("%025d%d", s.users, owner)
	m := member.ID(fmt.Sprint("m", at))
	session, _ := s.sess.Mint(m)
	own, sticky := fmt.Sprintf(s.cookie, id), "RONDEL="+session+"."+affinity.InstanceTag([]byte("secret"), m, fmt.Sprint("a", at))
	s.request(s.t, "/login?"+own, sticky)
	for range 2 {
		machine, next, _ := s.get(s.t, sticky+"; "+own)
		sticky, _, _ = strings.Cut(next, ";")
		if machines += machine; machine == "1" {
			for _, key := range s.stored {
				s.keys.Used(fmt.Appendf(nil, key, id))
			}
		}
	}
	return machines
}

func TestKeys_usersGoToTheOwner(t *testing.T) {
	t.Parallel()
	for cookie, stored := range map[string][]string{
		"PHPSESSID=%s":                       {"PHPREDIS_SESSION:%s_LOCK", "PHPREDIS_SESSION:%s"},
		"sessionid=%s":                       {":1:django.contrib.sessions.cache%s"},
		"connect.sid=s%%3A%s.c2lnbmF0%%2BdX": {"rl:%s", "sess:%s"},
	} {
		s := startKeySite(t, func(s *keySite) { s.cookie, s.stored = cookie, stored })
		for owner := 1; owner <= 4; owner++ {
			if got, want := s.visit(2, owner), fmt.Sprint(11*owner); got != want {
				t.Errorf("%s: machines %s, want %s", cookie, got, want)
			}
		}
	}
}

func TestKeys_usersStay(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*keySite){
		"sessions in files":       func(s *keySite) { s.stored = []string{"cache:%.5s"} },
		"a prefix for each user":  func(s *keySite) { s.stored = []string{"%s:%[1]s"} },
		"every machine has a key": func(s *keySite) { s.copies = 4 },
		"follow instance":         func(s *keySite) { s.route.Sticky.Follow = route.FollowInstance },
		"strict":                  func(s *keySite) { s.route.Sticky.Strict = true },
		"least load":              func(s *keySite) { s.route.Balance = route.LeastLoad },
		"a canary":                func(s *keySite) { s.apps[3].Weight = 5 },
		"the owner has failed":    func(s *keySite) { s.copies, s.apps[3].Health = 2, balance.Critical },
	} {
		if got := startKeySite(t, change).visit(2, 4); got != "22" {
			t.Errorf("%s: machines %s", name, got)
		}
	}
}

// An application that stops using Redis may keep its sessions at the instance.
func TestKeys_unusedRuleMovesNobody(t *testing.T) {
	t.Parallel()
	s := startKeySite(t, func(*keySite) {})
	s.keys.Sweep(time.Now().Add(time.Hour))
	s.keys.Sweep(time.Now().Add(2 * time.Hour))
	if got := s.visit(2, 4) + s.visit(1, 4) + s.visit(2, 4); got != "22"+"14"+"44" {
		t.Errorf("machines %s", got)
	}
}
