package main

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"strings"
	"time"
)

const (
	keys  = 10_000
	batch = 100
)

func writeKeys(addr string) error {
	replies, err := forEachKey(addr, setCommand)
	for _, reply := range replies {
		if reply != "+OK" {
			return fmt.Errorf("write the keys: %s", reply)
		}
	}
	return err
}

// rewriteKeys writes one key after the other again, 100 a second, so that all slots are in use. It returns how many writes
// have failed when ctx ends.
func rewriteKeys(ctx context.Context, addr string) (failed int, err error) {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return 0, err
	}
	defer func() { _ = conn.Close() }() // all replies were read
	replies, tick := bufio.NewScanner(conn), time.NewTicker(10*time.Millisecond)
	defer tick.Stop()
	for i := 0; ctx.Err() == nil; i++ {
		if _, err := fmt.Fprint(conn, setCommand(keyOf(i%keys)), "\r\n"); err != nil || !replies.Scan() {
			return 0, fmt.Errorf("the writer's connection has ended: %v", cmp.Or(err, replies.Err()))
		}
		if replies.Text() != "+OK" {
			_, _ = fmt.Fprintln(os.Stderr, "a write has failed:", replies.Text())
			failed++
		}
		<-tick.C
	}
	return failed, nil
}

func setCommand(key string) string { return "SET " + key + " " + valueOf(key) + " EX 86400" }

// countLost returns how many keys do not have their value.
func countLost(addr string) (lost int, err error) {
	replies, err := forEachKey(addr, func(key string) string { return "GET " + key })
	for i, reply := range replies {
		if reply != valueOf(keyOf(i)) {
			lost++
		}
	}
	return lost, err
}

func keyOf(i int) string { return fmt.Sprint("session:", i) }

func valueOf(key string) string { return key + strings.Repeat("x", 500) }

// forEachKey sends an inline command for each key, and returns the last line of each reply.
func forEachKey(addr string, command func(key string) string) (replies []string, err error) {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }() // all replies were read
	if err := conn.SetDeadline(time.Now().Add(giveUp)); err != nil {
		return nil, err
	}
	lines := bufio.NewScanner(conn)
	for len(replies) < keys {
		var commands strings.Builder
		for i := range batch {
			commands.WriteString(command(keyOf(len(replies)+i)) + "\r\n")
		}
		if _, err := conn.Write([]byte(commands.String())); err != nil {
			return nil, err
		}
		for range batch {
			if !lines.Scan() || strings.HasPrefix(lines.Text(), "$") && lines.Text() != "$-1" && !lines.Scan() {
				return nil, fmt.Errorf("the connection ended after %d replies: %v", len(replies), lines.Err())
			}
			replies = append(replies, lines.Text())
		}
	}
	return replies, nil
}
