package agents

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"time"
)

// Program is a program with its arguments.
type Program struct {
	Name string // in errors
	Path string
	Args []string
	Env  []string   // in addition to [Environment]
	Dir  string     // working directory; empty: that of this process
	Log  string     // the file to which its output is appended
	Open []*os.File // its descriptors from 3 on

	Stdin  io.Reader // nil: no input
	Stdout io.Writer // nil: Log

	// HasWorkers is for a program whose child processes would survive SIGKILL, such as nginx.
	// It gets SIGTERM instead, from [Process.Close] and when this process exits.
	HasWorkers bool

	// Attributes, if set, changes those with which the process is started.
	Attributes func(*syscall.SysProcAttr)
}

// Process is one run of a program.
type Process struct {
	Program
	*os.Process

	ended chan struct{}
	state *os.ProcessState // once ended is closed
}

// Start starts the program.
func (p Program) Start() (*Process, error) {
	log, err := os.OpenFile(p.Log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", p.Name, err)
	}
	defer log.Close()
	cmd := exec.Command(p.Path, p.Args...)
	cmd.Dir, cmd.Env = p.Dir, append(Environment(), p.Env...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = p.Stdin, log, log, p.Open
	if p.Stdout != nil {
		cmd.Stdout = p.Stdout
	}
	cmd.SysProcAttr = attributes(p.lastSignal())
	if p.Attributes != nil {
		p.Attributes(cmd.SysProcAttr)
	}

	run := &Process{Program: p, ended: make(chan struct{})}
	started := make(chan error, 1)
	go func() {
		// The kernel ends a child when the thread that started it ends, so this thread
		// lives as long as the child.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		err := cmd.Start()
		run.Process = cmd.Process
		started <- err
		if err != nil {
			return
		}
		_ = cmd.Wait() // the state has the result
		run.state = cmd.ProcessState
		close(run.ended)
	}()
	if err := <-started; err != nil {
		return nil, fmt.Errorf("start %s: %w", p.Name, err)
	}
	return run, nil
}

func (p Program) lastSignal() syscall.Signal {
	if p.HasWorkers {
		return syscall.SIGTERM
	}
	return syscall.SIGKILL
}

// Ended returns a channel that is closed when the process has ended.
func (p *Process) Ended() <-chan struct{} { return p.ended }

// Alive reports whether the process runs.
func (p *Process) Alive() bool {
	select {
	case <-p.ended:
		return false
	default:
		return true
	}
}

// State describes how the process ended. Call it only after that.
func (p *Process) State() *os.ProcessState { return p.state }

// End sends a signal and waits until the process has ended.
func (p *Process) End(ctx context.Context, s os.Signal) error {
	if err := p.Signal(s); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("stop %s (process %d): %w", p.Name, p.Pid, err)
	}
	select {
	case <-p.ended:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("stop %s (process %d): it has not ended: %w", p.Name, p.Pid, context.Cause(ctx))
	}
}

// workersLimit is how long a program has to end its workers.
const workersLimit = 10 * time.Second

// Close ends the process if it runs, and waits until it has ended.
func (p *Process) Close() {
	ctx, cancel := context.WithTimeout(context.Background(), workersLimit)
	defer cancel()
	if p.End(ctx, p.lastSignal()) != nil {
		_ = killGroup(p.Process) // it may have ended meanwhile
		<-p.ended
	}
}

// Tail returns the last lines of the program's log.
func (p Program) Tail(lines int) string {
	text, err := os.ReadFile(p.Log)
	if err != nil {
		return err.Error()
	}
	all := strings.Split(strings.TrimSpace(string(text)), "\n")
	return strings.Join(all[max(0, len(all)-lines):], "\n")
}

// Environment returns the variables of this process without those that configure an agent
// or a client.
func Environment() []string {
	var out []string
	for _, entry := range os.Environ() {
		if !strings.HasPrefix(entry, "RONDEL_") {
			out = append(out, entry)
		}
	}
	return out
}
