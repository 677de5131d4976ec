package command_test

import (
	"flag"
	"log"
	"testing"
)

// Every run draws the same commands, unless -rapid.seed selects others; 0 is a random seed.
func TestMain(m *testing.M) {
	if err := flag.Set("rapid.seed", "1"); err != nil {
		log.Fatal(err)
	}
	m.Run()
}
