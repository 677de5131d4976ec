package main

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/internal/programtest"
)

// program is the path of rondel's executable.
var program string

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && !strings.HasPrefix(os.Args[1], "-") { // a role
		main()
		return
	}
	programtest.Main(m, &program)
}

// Each flood lasts longer than a silent owner keeps its slots.
func TestFlood_failsNoCommandAndLeavesTheRingAsItIs(t *testing.T) {
	t.Parallel()
	s := &site{niceness: 10} // on a busy machine, the clients could keep an agent from running at all
	defer s.close()
	if err := s.start(t.Context(), program, 1); err != nil {
		t.Fatal(err)
	}
	for _, f := range floods {
		if _, _, err := s.measure(t.Context(), f, time.Second); err != nil {
			t.Fatalf("%s: %v", f.name, err)
		}
	}
}
