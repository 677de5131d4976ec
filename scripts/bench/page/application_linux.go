package main

import (
	"crypto/rand"
	"encoding/binary"
	"fmt"
	"net/http"
	"os"
	"strconv"

	"github.com/gomodule/redigo/redis"
)

const (
	pageSize    = 4 << 10
	sessionSize = 1 << 10

	// The application names and expires its sessions as PHP does with phpredis.
	sessionCookie = "PHPSESSID"
	sessionPrefix = "PHPREDIS_SESSION:"
	sessionTTL    = 1440
)

// serveApplication serves pages until the process is killed. Each page says how often its
// session was written. The arguments are its own address and that of the store.
func serveApplication(args []string) error {
	if len(args) != 2 {
		return fmt.Errorf("want 2 arguments, not %q", args)
	}
	listen, store := args[0], args[1]
	pool := &redis.Pool{MaxIdle: browsers, Dial: func() (redis.Conn, error) { return redis.Dial("tcp", store) }}
	page, instance := make([]byte, pageSize), strconv.Itoa(os.Getpid())
	mux := http.NewServeMux()
	mux.HandleFunc("/health", func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Instance", instance) })
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		conn := pool.Get()
		defer func() { _ = conn.Close() }()
		writes, err := useSession(conn, w, r)
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		w.Header().Set("Content-Type", "text/html")
		w.Header().Set("Content-Length", strconv.Itoa(pageSize))
		w.Header().Set("Writes", strconv.FormatUint(writes, 10))
		_, _ = w.Write(page) // the browser checks it
	})
	return http.ListenAndServe(listen, mux)
}

// useSession reads or creates the request's session, and then writes or renews it.
func useSession(conn redis.Conn, w http.ResponseWriter, r *http.Request) (writes uint64, err error) {
	var session []byte
	cookie, err := r.Cookie(sessionCookie)
	if err != nil {
		cookie, session = &http.Cookie{Name: sessionCookie, Value: rand.Text(), Path: "/"}, make([]byte, sessionSize)
		http.SetCookie(w, cookie)
	} else if session, err = redis.Bytes(conn.Do("GET", sessionPrefix+cookie.Value)); err != nil {
		return 0, err
	}
	writes = binary.BigEndian.Uint64(session)
	if r.URL.Path != "/write" {
		_, err = conn.Do("EXPIRE", sessionPrefix+cookie.Value, sessionTTL)
		return writes, err
	}
	binary.BigEndian.PutUint64(session, writes+1)
	_, err = conn.Do("SET", sessionPrefix+cookie.Value, session, "EX", sessionTTL)
	return writes + 1, err
}
