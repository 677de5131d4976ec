package main

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"os"
	"strconv"
	"strings"

	"github.com/gomodule/redigo/redis"
)

const (
	pageSize    = 4 << 10
	sessionSize = 1 << 10

	// The application names and expires its sessions as PHP does with phpredis.
	sessionCookie = "PHPSESSID"
	sessionPrefix = "PHPREDIS_SESSION:"
	sessionTTL    = 1440

	// Below hashedPath it has another cookie, and a session's key is a hash of that.
	hashedPath   = "/hashed/"
	hashedCookie = "session"
)

// serveApplication serves pages until the process is killed. Each page says how often its
// session was written.
func serveApplication(args []string) error {
	flags := flag.NewFlagSet("application", flag.ContinueOnError)
	listen := flags.String("listen", "", "its address")
	listenTLS := flags.String("listen-tls", "", "its address for TLS, if it has one")
	cert := flags.String("cert", "", "the file with its certificate, which is also that of the store")
	key := flags.String("key", "", "the file with its private key")
	store := flags.String("store", "", "the address of Redis")
	storeTLS := flags.Bool("store-tls", false, "connect to Redis with TLS")
	wait := flags.Bool("wait", false, "wait for two replicas after each SET")
	if err := flags.Parse(args); err != nil {
		return err
	}
	var options []redis.DialOption
	if *storeTLS {
		trust, err := clientTLS(*cert)
		if err != nil {
			return err
		}
		options = append(options, redis.DialUseTLS(true), redis.DialTLSConfig(trust))
	}
	pages := newPages(&redis.Pool{MaxIdle: browsers, Dial: func() (redis.Conn, error) { return redis.Dial("tcp", *store, options...) }}, *wait)
	failed := make(chan error)
	go func() { failed <- http.ListenAndServe(*listen, pages) }()
	if *listenTLS != "" {
		go func() { failed <- http.ListenAndServeTLS(*listenTLS, *cert, *key, pages) }()
	}
	return <-failed
}

// clientTLS returns a configuration that trusts the site's certificate.
func clientTLS(certFile string) (*tls.Config, error) {
	cert, err := os.ReadFile(certFile)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(cert)
	return &tls.Config{RootCAs: roots, ServerName: "shop.example.com"}, err
}

func newPages(pool *redis.Pool, wait bool) http.Handler {
	page, instance := make([]byte, pageSize), strconv.Itoa(os.Getpid())
	mux := http.NewServeMux()
	mux.HandleFunc("/health", func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Instance", instance) })
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		conn := pool.Get()
		defer func() { _ = conn.Close() }()
		writes, err := useSession(conn, w, r, wait)
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		w.Header().Set("Content-Type", "text/html")
		w.Header().Set("Content-Length", strconv.Itoa(pageSize))
		w.Header().Set("Writes", strconv.FormatUint(writes, 10))
		_, _ = w.Write(page) // the browser checks it
	})
	return mux
}

// useSession reads or creates the request's session, and then writes or renews it.
func useSession(conn redis.Conn, w http.ResponseWriter, r *http.Request, wait bool) (writes uint64, err error) {
	name, keyOf := sessionCookie, func(id string) string { return sessionPrefix + id }
	if strings.HasPrefix(r.URL.Path, hashedPath) {
		name, keyOf = hashedCookie, func(id string) string { return fmt.Sprintf("session:%.16x", sha256.Sum256([]byte(id))) }
	}
	var session []byte
	cookie, err := r.Cookie(name)
	if err != nil {
		cookie, session = &http.Cookie{Name: name, Value: rand.Text(), Path: "/"}, make([]byte, sessionSize)
		http.SetCookie(w, cookie)
	} else if session, err = redis.Bytes(conn.Do("GET", keyOf(cookie.Value))); err != nil {
		return 0, err
	}
	writes = binary.BigEndian.Uint64(session)
	if !strings.HasSuffix(r.URL.Path, "/write") {
		_, err = conn.Do("EXPIRE", keyOf(cookie.Value), sessionTTL)
		return writes, err
	}
	binary.BigEndian.PutUint64(session, writes+1)
	return writes + 1, set(conn, keyOf(cookie.Value), session, wait)
}

// set stores a session. With wait, WAIT follows in the same pipeline.
func set(conn redis.Conn, key string, session []byte, wait bool) error {
	if !wait {
		_, err := conn.Do("SET", key, session, "EX", sessionTTL)
		return err
	}
	errSet := conn.Send("SET", key, session, "EX", sessionTTL)
	replicas, err := redis.Int(conn.Do("WAIT", 2, 10_000))
	if err == nil && replicas < 2 {
		err = fmt.Errorf("%d replicas have the session", replicas)
	}
	return errors.Join(errSet, err)
}
