//go:build floods

package floods

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/rondel-project/rondel/api"
)

const users = 50 // of each kind

// useRedis calls f with a connection to an agent.
func (s *site) useRedis(ctx context.Context, f func(redis.Conn) error) error {
	c, err := redis.DialContext(ctx, "tcp", s.next().Place.Redis(), redis.DialReadTimeout(15*time.Second))
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }()
	return f(c)
}

// startUsers logs users in, with the proxy's cookie and with a Redis key. They only read, and fail the test if they
// are logged out. check waits until they have been served again.
func (s *site) startUsers() (check func()) {
	cookies := make([]*http.Cookie, users)
	for i := range cookies {
		s.until("a user logs in", func() bool {
			status, header, _, _ := s.get(s.t.Context(), "http://"+s.next().Place.Proxy()+"/login")
			cookies[i], _ = http.ParseSetCookie(header.Get("Set-Cookie"))
			return status == http.StatusOK && cookies[i] != nil
		})
		must(s.t, s.useRedis(s.t.Context(), func(c redis.Conn) error {
			_, err := c.Do("SET", fmt.Sprint("user:", i), content, "EX", 3600)
			return err
		}))
	}
	var served [users]atomic.Int64
	s.repeat(users, 2*time.Second, func(ctx context.Context, i int) {
		status, _, _, _ := s.get(ctx, "http://"+s.next().Place.Proxy()+"/account", cookies[i])
		err := s.useRedis(ctx, func(c redis.Conn) error {
			_, err := redis.String(c.Do("GET", fmt.Sprint("user:", i)))
			return err
		})
		if status == http.StatusUnauthorized || errors.Is(err, redis.ErrNil) {
			s.t.Errorf("user %d is logged out: the page has status %d, and their key %v", i, status, err)
		} else if status == http.StatusOK && err == nil {
			served[i].Store(time.Now().UnixNano())
		}
	})
	return func() {
		since := time.Now().UnixNano()
		s.until("all users are served", func() bool {
			for i := range served {
				if served[i].Load() < since {
					return s.t.Failed()
				}
			}
			return true
		})
	}
}

// crawl requests pages without a cookie, up to 3,200 a second.
func (s *site) crawl() (stop func()) {
	return s.repeat(32, 10*time.Millisecond, func(ctx context.Context, _ int) {
		_, _, _, _ = s.get(ctx, "http://"+s.next().Place.Proxy()+"/login") // a flood may be rejected
	})
}

// logOut creates a session with an id that has no date, and deletes it.
func (s *site) logOut(ctx context.Context) (id string, err error) {
	id = "app:" + rand.Text()
	if _, err = s.next().API.Sessions().Put(ctx, id, map[string]any{"user": content}); err == nil {
		_, err = s.next().API.Sessions().Delete(ctx, id)
	}
	return id, err
}

// logOutMany does that as fast as it can, and counts.
func (s *site) logOutMany(count *atomic.Int64) (stop func()) {
	return s.repeat(32, time.Millisecond, func(ctx context.Context, _ int) {
		if _, err := s.logOut(ctx); err == nil {
			count.Add(1)
		}
	})
}

// staysDeleted fails the test if a late request can write to a session. Each write has to get its 404, for which
// agents that have just started may still be too busy.
func (s *site) staysDeleted(ids []string) {
	s.t.Helper()
	for _, id := range ids {
		s.until("a write to a deleted session is rejected", func() bool {
			_, err := s.next().API.Sessions().Patch(s.t.Context(), id, map[string]any{"late": true})
			if err == nil {
				s.t.Fatal("a write to a deleted session has succeeded")
			}
			return api.IsNotFound(err)
		})
	}
}

// writeKeys writes up to 1,000 new keys of 1 kB a second.
func (s *site) writeKeys() (stop func()) {
	value := strings.Repeat("v", 1000)
	return s.repeat(1, 100*time.Millisecond, func(ctx context.Context, _ int) {
		_ = s.useRedis(ctx, func(c redis.Conn) error {
			for range 100 {
				_ = c.Send("SET", rand.Text(), value, "EX", 3600)
			}
			_, err := c.Do("")
			return err
		})
	})
}

// stall has clients at some addresses send a text, and then neither send nor read. Each connects again after a while.
func (s *site) stall(clients int, stay time.Duration, address func() string, text func(client int) string) (stop func()) {
	return s.repeat(clients, time.Second, func(ctx context.Context, i int) {
		d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 9, 9, byte(1+i%200))}, Timeout: 5 * time.Second}
		c, err := d.DialContext(ctx, "tcp", address())
		if err != nil {
			return
		}
		defer func() { _ = c.Close() }()
		_ = c.(*net.TCPConn).SetReadBuffer(4096)
		_ = c.SetDeadline(time.Now().Add(stay))
		_, _ = io.WriteString(c, text(i)) // the agent may close the connection at any time
		select {
		case <-ctx.Done():
		case <-time.After(stay):
		}
	})
}

// stallSubscribers publishes messages of 32 kB to 120 subscribers that do not read.
func (s *site) stallSubscribers() (stop func()) {
	const channels = 120
	leave := s.stall(channels, 45*time.Second, func() string { return s.next().Place.Redis() }, func(i int) string { return fmt.Sprintf("SUBSCRIBE %d\r\n", i) })
	message := strings.Repeat("m", 32_000)
	end := s.repeat(1, 25*time.Millisecond, func(ctx context.Context, _ int) {
		_ = s.useRedis(ctx, func(c redis.Conn) error {
			for i := range channels {
				_ = c.Send("PUBLISH", i, message)
			}
			_, err := c.Do("")
			return err
		})
	})
	return func() { end(); leave() }
}

// stallHeads sends one agent's proxy large heads that never end.
func (s *site) stallHeads() (stop func()) {
	head := "GET / HTTP/1.1\r\nHost: shop\r\nCookie: " + strings.Repeat("c", 60_000)
	return s.stall(4000, 10*time.Second, s.all[0].Place.Proxy, func(int) string { return head })
}

// stallDownloads requests large responses from one agent's proxy, and does not read them.
func (s *site) stallDownloads() (stop func()) {
	return s.stall(2500, 10*time.Second, s.all[0].Place.Proxy, func(int) string { return "GET /download HTTP/1.1\r\nHost: shop\r\n\r\n" })
}

// stallAPI sends one agent's API large requests that never end.
func (s *site) stallAPI() (stop func()) {
	request := "POST /v1/sessions HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: 1000000\r\n\r\n" + strings.Repeat(" ", 900_000)
	return s.stall(400, 10*time.Second, s.all[0].Place.HTTP, func(int) string { return request })
}
