package main

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"strconv"

	"github.com/rondel-project/rondel/scripts/bench/harness"
)

// bodySize is that of each download.
const bodySize = 4 << 20

// applicationRole answers every request at a unix socket with a large text.
var applicationRole = harness.Role{Name: "application", Run: func(args []string) error {
	l, err := net.Listen("unix", args[0])
	if err != nil {
		return err
	}
	body := newBody()
	return http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain")
		w.Header().Set("Content-Length", strconv.Itoa(len(body)))
		_, _ = w.Write(body) // the flood may have ended
	}))
}}

// newBody returns text that compresses to about a third.
func newBody() []byte {
	var b bytes.Buffer
	for b.Len() < bodySize {
		fmt.Fprintf(&b, "word%x ", rand.IntN(4096))
	}
	return b.Bytes()[:bodySize]
}
