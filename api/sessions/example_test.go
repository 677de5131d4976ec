package sessions_test

import (
	"log"
	"net/http"

	"github.com/rondel-project/rondel/api/sessions"
)

func Example() {
	manager, err := sessions.New(sessions.Config{Site: "shop"})
	if err != nil {
		log.Fatal(err)
	}
	http.HandleFunc("POST /add", func(w http.ResponseWriter, r *http.Request) {
		s, err := sessions.Get(r.Context())
		if err != nil {
			http.Error(w, "Please try again.", http.StatusServiceUnavailable)
			return
		}
		var cart []string
		s.Get("cart", &cart)
		s.Set("cart", append(cart, r.FormValue("item")))
	})
	http.ListenAndServe("127.0.0.1:8080", manager.Handler(http.DefaultServeMux))
}
