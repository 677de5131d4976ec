package main

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"
)

// parseHistory reads lines of the form "SENT-ANSWERED COMMAND = REPLY". The reply ? is a broken connection.
func parseHistory(t *testing.T, text string) (history []exchange) {
	t.Helper()
	for line := range strings.SplitSeq(text, "|") {
		times, rest, _ := strings.Cut(strings.TrimSpace(line), " ")
		var x exchange
		if _, err := fmt.Sscanf(times, "%d-%d", &x.sent, &x.answered); err != nil {
			t.Fatal(line, err)
		}
		x.sent, x.answered = x.sent*time.Second, x.answered*time.Second
		if x.command, x.reply, _ = strings.Cut(rest, " = "); x.reply == "?" {
			x.err = io.EOF
		}
		history = append(history, x)
	}
	return history
}

// Each history is right with the first reply for %s, and doctored with the second.
func TestCheckLinearizable(t *testing.T) {
	t.Parallel()
	const both = "MULTI; HINCRBY KEY a 1; HINCRBY KEY b 1; EXEC"
	for name, c := range map[string]struct{ history, right, doctored string }{
		"stale read":              {"1-2 SET KEY a = OK | 3-4 SET KEY b = OK | 5-6 GET KEY = %s", "b", "a"},
		"false nil":               {"1-2 SET KEY a = OK | 3-4 GETEX KEY EX 3600 = %s", "a", "nil"},
		"logout undone":           {"1-2 SET KEY a = OK | 3-4 DEL KEY = 1 | 5-6 GET KEY = %s", "nil", "a"},
		"logout misses":           {"1-2 SET KEY a = OK | 3-4 DEL KEY = %s", "1", "0"},
		"unchanged value repeats": {"1-2 SET KEY a = OK | 3-4 SET KEY a = OK | 5-6 SET KEY c = OK | 7-8 GET KEY = %s", "c", "a"},
		"renewal after a logout":  {"1-2 SET KEY a = OK | 3-4 DEL KEY = 1 | 5-6 EXPIRE KEY 3600 = %s", "0", "1"},
		"old field in a new key":  {"1-2 HSET KEY a x = 1 | 3-4 DEL KEY = 1 | 5-6 HSET KEY b y = 1 | 7-8 HMGET KEY a b = %s", "[nil y]", "[x y]"},
		"removed field returns":   {"1-2 HSET KEY b x = 1 | 3-4 HDEL KEY b = 1 | 5-6 HSET KEY b y = %s", "1", "0"},
		"lost increment":          {"1-4 INCR KEY = 1 | 2-5 INCR KEY = %s", "2", "1"},
		"script runs twice":       {"1-2 EVAL short 1 KEY = 1 | 3-4 EVAL long 1 KEY = %s", "2", "3"},
		"lock held twice":         {"1-4 SET KEY m1 NX EX 3600 = OK | 2-5 SET KEY m2 NX EX 3600 = %s", "nil", "OK"},
		"another's lock released": {"1-2 SET KEY m1 NX EX 3600 = OK | 3-4 EVAL release 1 KEY m2 = %s", "0", "1"},
		"released lock returns":   {"1-2 SET KEY m1 NX EX 3600 = OK | 3-4 EVAL release 1 KEY m1 = 1 | 5-6 SET KEY m2 NX EX 3600 = %s", "OK", "nil"},
		"half a transaction":      {"1-9 " + both + " = [1 1] | 2-3 HMGET KEY a b = %s", "[1 1]", "[1 nil]"},
		"reads go back":           {"1-2 SET KEY a = OK | 3-9 SET KEY b = OK | 4-5 GET KEY = b | 6-7 GET KEY = %s", "b", "a"},
		"unknown outcome is late": {"1-2 INCR KEY = ? | 3-4 GET KEY = nil | 5-6 GET KEY = %s", "1", "2"},
		"unknown outcome is none": {"1-2 SET KEY a = ? | 3-4 GET KEY = %s", "nil", "b"},
	} {
		if err := checkLinearizable(parseHistory(t, fmt.Sprintf(c.history, c.right))); err != nil {
			t.Errorf("%s, with the right reply: %v", name, err)
		}
		doctored := parseHistory(t, fmt.Sprintf(c.history, c.doctored))
		if err := checkLinearizable(doctored); err == nil || !strings.Contains(err.Error(), doctored[len(doctored)-1].String()) {
			t.Errorf("%s, doctored: %v; want an error that shows the reply", name, err)
		}
	}
}

func TestFailures_excuseOnlyConnectionsOfStoppedAgents(t *testing.T) {
	t.Parallel()
	history := []exchange{
		{agent: "m1", err: io.EOF},
		{agent: "m2", err: redis.Error("LOADING")},
		{agent: "m2", err: io.EOF},
		{agent: "m1", reply: "OK"},
	}
	if got := failures(history, []string{"m2"}); fmt.Sprint(got) != fmt.Sprint(history[:2]) {
		t.Errorf("got %v, want the first two", got)
	}
}
