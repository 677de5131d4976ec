package agents

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"testing"
)

// Of 200 random choices among 3,700, two would almost always be equal.
func TestFreePortIsGivenOnce(t *testing.T) {
	given := map[int]bool{}
	for range 200 {
		port, err := FreePort()
		if err != nil || given[port] {
			t.Fatalf("port %d was given before, or: %v", port, err)
		}
		given[port] = true
	}
}

// Only a process's first child matters, so each round is a new process.
func TestFreePortWhileTheFirstChildStarts(t *testing.T) {
	const inRound = "RONDEL_TEST_ROUND"
	if os.Getenv(inRound) == "" {
		for range 100 {
			round := exec.Command(os.Args[0], "-test.run="+t.Name())
			round.Env = append(os.Environ(), inRound+"=true", "GORACE=atexit_sleep_ms=0")
			if out, err := round.CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
		}
		return
	}
	child := make(chan error, 1)
	go func() { child <- exec.Command("true").Run() }()
	for range 10 {
		port, err := FreePort()
		if err != nil {
			t.Fatal(err)
		}
		l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
		if err == nil {
			err = l.Close()
		}
		if err != nil {
			t.Error(err)
		}
	}
	if err := <-child; err != nil {
		t.Error(err)
	}
}
