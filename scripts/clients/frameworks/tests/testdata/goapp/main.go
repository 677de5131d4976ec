package main

import (
	"encoding/json"
	"log"
	"net/http"
	"os"
	"time"

	"github.com/alexedwards/scs/v2"
	gorillasessions "github.com/gorilla/sessions"

	"github.com/rondel-project/rondel/api/sessions"
	"github.com/rondel-project/rondel/api/sessions/gorilla"
)

func main() {
	timeout, err := time.ParseDuration(os.Getenv("TIMEOUT") + "s")
	if err != nil {
		log.Fatal(err)
	}
	manager, err := sessions.New(sessions.Config{Site: os.Getenv("SITE"), Timeout: timeout})
	if err != nil {
		log.Fatal(err)
	}
	open := withGorilla
	if os.Args[1] == "scs" {
		open = withSCS
	}
	log.Fatal(http.ListenAndServe("127.0.0.1:"+os.Getenv("PORT"), manager.Handler(open(manager, os.Getenv("STORE") == "rondel"))))
}

func withSCS(manager *sessions.Manager, rondel bool) http.Handler {
	s := scs.New()
	s.Cookie.SameSite = http.SameSiteStrictMode
	if rondel {
		s.Store = manager.SCS("shop")
	}
	return s.LoadAndSave(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var err error
		switch ctx := r.Context(); r.URL.Path {
		case "/login":
			err = s.RenewToken(ctx)
		case "/logout":
			err = s.Destroy(ctx)
		}
		respond(w, serve(r, func(key string) any { return s.Get(r.Context(), key) }, func(key string, value any) { s.Put(r.Context(), key, value) }), err)
	}))
}

func withGorilla(_ *sessions.Manager, rondel bool) http.Handler {
	cookies := gorillasessions.NewCookieStore([]byte(os.Getenv("SITE")))
	cookies.Options = &gorillasessions.Options{Path: "/", MaxAge: 3600, SameSite: http.SameSiteStrictMode}
	var store gorillasessions.Store = cookies
	if rondel {
		store = gorilla.Store{Options: cookies.Options}
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s, _ := store.Get(r, "shop") // as in its examples: after an error the session is new
		result := serve(r, func(key string) any { return s.Values[key] }, func(key string, value any) { s.Values[key] = value })
		if r.URL.Path == "/logout" {
			s.Options.MaxAge = -1
		}
		respond(w, result, s.Save(r, w))
	})
}

// serve serves the pages that are the same with both packages.
func serve(r *http.Request, get func(string) any, put func(string, any)) any {
	cart := get("cart")
	switch r.URL.Path {
	case "/login":
		put(sessions.Principal, r.FormValue("user"))
	case "/add":
		put("cart", r.FormValue("item"))
	case "/count":
		n, _ := get("n").(int)
		put("n", n+1)
		return n + 1
	case "/submit", "/slow":
		gate := r.FormValue("gate")
		for err := os.WriteFile(gate, nil, 0o600); err == nil; _, err = os.Stat(gate) {
			time.Sleep(10 * time.Millisecond)
		}
		put("cart", "used")
		return cart
	}
	return map[string]any{"user": get(sessions.Principal), "cart": cart}
}

func respond(w http.ResponseWriter, result any, err error) {
	if err == nil {
		err = json.NewEncoder(w).Encode(result)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
	}
}
