package agent_test

import (
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/agenttest"
	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/agent/store/session"
)

// An application's own session id works like Rondel's cookie: every agent finds its
// session and instance, also after the death of the owner or the instance.
func TestLearnedID_knownToAllAgentsAndAfterAFailover(t *testing.T) {
	t.Parallel()
	s := newSite(t, 3, 3, func(cfg *config.Runtime) {
		r := route.DefaultRoute("shop")
		r.Sticky.Learn, r.Sticky.LearnPath = "JSESSIONID", "jsessionid"
		cfg.Routes = []route.Route{r}
	})
	first, _ := s.ask(t, s.agents[0], "/give?v-1.node", "")
	name := string(s.agents[1].Sessions.View().Keys.Name("shop", []byte("v-1.node")))
	s.await(t, "the binding is kept", func() bool { // on a busy machine some copies or all may lack it when the response is sent
		text, _ := binding(t, s.agents[1], name)
		if strings.HasPrefix(text, first.seen+".") {
			return true
		}
		first, _ = s.ask(t, s.agents[0], "/give?v-1.node", "")
		return false
	})
	const bare = "-; JSESSIONID=v-1.node" // no cookie of Rondel's
	same := func(what, path, cookie string) {
		t.Helper()
		for n, a := range s.living() {
			// On a busy machine the lookup may take longer than the agent waits. Then the
			// agent uses no binding, and asks again a second later.
			s.await(t, fmt.Sprintf("%s, agent %d: to %s with %s", what, n, first.shop, first.seen), func() bool {
				r, set := s.ask(t, a, path, cookie)
				return r.shop == first.shop && r.seen == first.seen && len(set) == 1 && strings.HasPrefix(set[0].Value, first.seen+".")
			})
		}
	}
	same("cookie", "/", bare)
	same("path", "/cart;jsessionid=v-1.node", "")

	// The record of a binding is not a session.
	for _, method := range []string{"GET", "PATCH", "DELETE"} {
		s.await(t, method+" of a binding is answered", func() bool {
			q, err := http.NewRequest(method, "http://"+s.agents[1].API.All[0].Addr().String()+"/v1/sessions/"+name, strings.NewReader(`{"Attributes":{}}`))
			if err != nil {
				t.Fatal(err)
			}
			q.Header.Set("Content-Type", "application/json")
			resp, err := http.DefaultTransport.RoundTrip(q)
			if err != nil {
				t.Fatal(err)
			}
			resp.Body.Close()
			switch resp.StatusCode {
			case 404, 400:
				return true
			case 503, 504:
			default:
				t.Fatalf("%s: %d", method, resp.StatusCode)
			}
			return false
		})
	}
	if r, _ := s.ask(t, s.agents[0], "/put?apples", bare); r.status != 200 || r.seen != first.seen {
		t.Fatalf("a write to %s: %+v", first.seen, r)
	}
	s.await(t, "all owners report their sessions", func() bool {
		list, err := s.agents[2].Sessions.List(t.Context(), session.Filter{})
		if err == nil && (len(list) != 1 || string(list[0].ID) != first.seen) {
			t.Fatalf("sessions %v", list)
		}
		return err == nil
	})
	if r, _ := s.ask(t, s.agents[2], "/", name+".AAAAAAAAAAA"); r.seen == name {
		t.Error("a client may bring the name of a binding as its id")
	}

	// The owner and the shop on its machine end together.
	h, _ := session.ID(name).Slot()
	owner := s.agents[0].Sessions.View().Table.Slots[h].Owner
	for n, a := range s.agents {
		if a.Sessions.View().Self.Num == owner {
			s.agents[n] = nil
			a.Stop()
			s.shops[n].srv.Close()
			if s.shops[n].name == first.shop {
				s.await(t, "after the end of its shop the binding follows, for all", func() bool {
					shop := ""
					for _, b := range s.living() {
						r, _ := s.ask(t, b, "/get", bare)
						if r.status != 200 || r.seen != first.seen || shop != "" && r.shop != shop || !strings.Contains(r.body, `"cart":"apples"`) {
							return false
						}
						shop = r.shop
					}
					first.shop = shop
					return true
				})
			}
			break
		}
	}
	same("after a failover", "/", bare)

	// The binding ends with the session. An agent that notices this late asks again.
	for _, a := range s.living() {
		s.await(t, "an ended session is bound to nothing", func() bool {
			s.ask(t, a, "/logout", bare)
			r, _ := s.ask(t, a, "/", bare)
			if r.seen == first.seen {
				return false
			}
			text, known := binding(t, a, name)
			return known && text == ""
		})
	}
}

// binding returns the value that an agent finds under an application's id, "" for none.
// known is false if no member could respond.
func binding(t *testing.T, a *agenttest.Local, name string) (text string, known bool) {
	r := a.Sessions.Do(t.Context(), &session.Request{Kind: session.GetAttr, ID: session.ID(name), Name: "bound"})
	switch r.Status {
	case session.OK:
		return string(r.Attr.Value), true
	case session.NotFound, session.NoAttr:
		return "", true
	}
	return "", false
}

// living returns the running agents by number.
func (s *site) living() map[int]*agenttest.Local {
	out := map[int]*agenttest.Local{}
	for n, a := range s.agents {
		if a != nil {
			out[n] = a
		}
	}
	return out
}

// A cookie with any changed byte is ignored: the policy selects an instance, and the
// response sets a new cookie. No address from a cookie is ever connected to.
func TestCookie_flippedBytesFallBackToThePolicy(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1, 2)
	cookie, first := s.client(t, s.agents[0])
	for _, sh := range s.shops {
		addr := sh.srv.Listener.Addr().(*net.TCPAddr)
		if strings.Contains(cookie, addr.IP.String()) || strings.Contains(cookie, sh.name) {
			t.Errorf("%q shows where it leads", cookie)
		}
	}
	for i := range cookie {
		b := []byte(cookie)
		if b[i] ^= 1; b[i] == ';' || b[i] == ',' {
			continue
		}
		r, set := s.ask(t, s.agents[0], "/", string(b))
		if r.status != 200 || len(set) != 1 || set[0].Value == string(b) {
			t.Fatalf("byte %d flipped: %d, cookies %v", i, r.status, set)
		}
		if kept := strings.HasPrefix(set[0].Value, first.seen+"."); kept != (i > len(first.seen) && i < strings.LastIndexByte(cookie, '.')) { // only the tag is not sealed
			t.Errorf("byte %d flipped: the session is kept: %v", i, kept)
		}
	}
}
