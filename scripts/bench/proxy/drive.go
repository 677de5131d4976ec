package main

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/rondel-project/rondel/scripts/bench/harness"
	"github.com/rondel-project/rondel/scripts/bench/load"
	"github.com/rondel-project/rondel/scripts/bench/peers"
)

// task is what the load generator's process has to do: to execute a plan, and to read the
// processor time of processes just before and after.
type task struct {
	Plan         load.Plan
	Peer, Beside []int  // processes of the peer, and of the instances
	Profile      string // a file for a profile of the peer; empty: none
}

// result is the result of a task.
type result struct {
	Tally     load.Tally
	Peer, Own time.Duration // processor time of the peer, and of the load
	Others    time.Duration // of all other processes except the instances
	RSS       int           // of the peer
}

// serveLoad runs that process.
func serveLoad([]string) error {
	var o task
	if err := gob.NewDecoder(os.Stdin).Decode(&o); err != nil {
		return err
	}
	t, err := o.execute()
	if err != nil {
		return err
	}
	return gob.NewEncoder(os.Stdout).Encode(t)
}

func (o *task) execute() (t result, err error) {
	readTimes := func() (all [4]time.Duration) {
		var errs [4]error
		all[0], errs[0] = harness.CPU(o.Peer)
		all[1], errs[1] = harness.CPU([]int{os.Getpid()})
		all[2], errs[2] = harness.CPU(o.Beside)
		all[3], errs[3] = harness.Busy()
		err = errors.Join(append(errs[:], err)...)
		return all
	}
	end, failed := o.record()
	if failed != nil {
		return t, failed
	}
	before := readTimes()
	tally, failed := load.Run(o.Plan)
	after := readTimes()
	if failed = errors.Join(failed, end()); failed != nil {
		return t, failed
	}
	for i := range after {
		after[i] -= before[i]
	}
	t = result{Tally: *tally, Peer: after[0], Own: after[1], Others: after[3] - after[0] - after[1] - after[2]}
	rss, failed := harness.RSS(o.Peer)
	t.RSS = rss
	return t, errors.Join(err, failed)
}

// runTask executes a task in a separate process.
func (f *fleet) runTask(ctx context.Context, o task) (t result, err error) {
	program, err := loadRole.Program()
	if err != nil {
		return t, err
	}
	var plan, output bytes.Buffer
	if err := gob.NewEncoder(&plan).Encode(o); err != nil {
		return t, err
	}
	program.Stdin, program.Stdout = &plan, &output
	program.Env = []string{"GOGC=400", "GOMAXPROCS=" + strconv.Itoa(f.threads)}
	proc, err := f.group.Start(peers.Pin(program, f.load))
	if err != nil {
		return t, err
	}
	if err := proc.AwaitSuccess(ctx); err != nil {
		return t, err
	}
	if err := gob.NewDecoder(&output).Decode(&t); err != nil {
		return t, fmt.Errorf("read the result of the load: %w", err)
	}
	return t, nil
}

// profileFile returns the file for the profile of a peer in a case.
func (f *fleet) profileFile(name string, st *runningPeer) string {
	return filepath.Join(f.Profile, strings.NewReplacer(" ", "-", ",", "", "/", "").Replace(name+" "+st.peer.Name)+".perf")
}

// record makes perf write a profile of the peer during the load.
func (o *task) record() (end func() error, err error) {
	if o.Profile == "" {
		return func() error { return nil }, nil
	}
	var pids []string
	for _, pid := range o.Peer {
		pids = append(pids, strconv.Itoa(pid))
	}
	cmd := exec.Command("perf", "record", "-q", "-F", "1999", "-g", "-o", o.Profile, "-p", strings.Join(pids, ","),
		"--", "sleep", strconv.FormatFloat(o.Plan.For.Seconds(), 'f', 1, 64))
	cmd.Stderr = os.Stderr
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("a profile needs perf: %w", err)
	}
	return cmd.Wait, nil
}
