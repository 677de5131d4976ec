// A shop that keeps its users' carts in Rondel: go run . 8080
package main

import (
	"encoding/json"
	"errors"
	"log"
	"net/http"
	"os"

	"github.com/rondel-project/rondel/api/sessions"
)

func main() {
	manager, err := sessions.New(sessions.Config{Site: "shop"})
	if err != nil {
		log.Fatal(err)
	}
	http.HandleFunc("GET /health", func(http.ResponseWriter, *http.Request) {}) // the agent's health check has no session
	http.HandleFunc("GET /{$}", handle(func(s *sessions.Session, _ any) (any, error) {
		var cart, user any
		err := errors.Join(s.Get("cart", &cart), s.Get("user", &user))
		return map[string]any{"cart": cart, "user": user}, err
	}))
	http.HandleFunc("POST /add", handle(func(s *sessions.Session, item any) (any, error) {
		return nil, s.Append("cart", item)
	}))
	http.HandleFunc("POST /login", handle(func(s *sessions.Session, user any) (any, error) {
		s.Rotate() // a new id, so that nobody who knows the old one is logged in too
		return nil, s.Set("user", user)
	}))
	http.HandleFunc("POST /logout", handle(func(s *sessions.Session, _ any) (any, error) {
		s.End()
		return nil, nil
	}))
	log.Fatal(http.ListenAndServe("127.0.0.1:"+os.Args[1], manager.Handler(http.DefaultServeMux)))
}

// handle responds with the result of f, which gets the session and the value in the request's body.
func handle(f func(*sessions.Session, any) (any, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		var value, result any
		s, err := sessions.Get(r.Context())
		if err == nil && r.Method == http.MethodPost {
			err = json.NewDecoder(r.Body).Decode(&value)
		}
		if err == nil {
			result, err = f(s, value)
		}
		if err != nil {
			log.Print("session: ", err)
			w.WriteHeader(http.StatusInternalServerError)
			return
		}
		json.NewEncoder(w).Encode(result)
	}
}
