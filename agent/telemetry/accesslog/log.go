package accesslog

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/bits"
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/internal/watch"
)

const (
	// capacity bounds the waiting lines, in bytes. The write in progress may have as many
	// again.
	capacity   = 2 << 20
	maxShards  = 16
	maxSpare   = 2 << 20                // of a buffer that is kept
	batch      = 100 * time.Millisecond // how long lines wait for more
	checkEvery = time.Second            // whether the file was moved
	stopWithin = 2 * time.Second        // for the last lines
)

// Config is what can be changed while it runs: section "proxy.access_log" of the
// configuration. The tags are those of package option.
type Config struct {
	Path   string `opt:"path,reload"` // "stdout", "stderr" or a file's; "": no log
	Format Format `opt:"format,reload" default:"json" rule:"json|combined"`
	Query  Query  `opt:"query,reload" default:"names" rule:"names|none|full"`
}

// Options are the options of a log.
type Options struct {
	Config
	Stdout, Stderr io.Writer // for the paths of these names
	Log            hclog.Logger
}

// Log is an access log. Its methods may be called from any goroutine.
type Log struct {
	opt     Options
	log     hclog.Logger
	current atomic.Pointer[target] // nil: off
	shards  []shard
	dropped atomic.Uint64
	wake    chan struct{}
	reopen  chan struct{}

	mu      sync.Mutex // held while targets change; before any shard's
	retired []batchOf  // lines of targets that were replaced

	// Only for the goroutine that writes.
	spare        []byte // becomes the next shard's
	reported     uint64 // of dropped, in the agent's log
	writeFailed  bool   // the target accepts nothing, which was logged
	reopenFailed bool   // the file cannot be created again, which was logged
}

// target is a file with its format.
type target struct {
	Config
	file *file
}

// batchOf is a batch of lines with its target.
type batchOf struct {
	to    *target
	lines []byte
	last  bool // the last batch of this target
}

// shard is one of several buffers, so that requests seldom wait for each other's lock.
type shard struct {
	mu    sync.Mutex // guards lines and to
	lines []byte
	to    *target
	_     [64]byte
}

// Open returns a log and opens its file. Run writes the lines.
func Open(opt Options) (*Log, error) {
	log := opt.Log
	if log == nil {
		log = hclog.NewNullLogger()
	}
	n := min(1<<bits.Len(uint(runtime.GOMAXPROCS(0)-1)), maxShards)
	l := &Log{
		opt: opt, log: log.Named("access"), shards: make([]shard, n),
		wake: make(chan struct{}, 1), reopen: make(chan struct{}, 1),
	}
	return l, l.Set(opt.Config)
}

// Set changes the configuration. If it returns an error, nothing has changed. Waiting
// lines still go to the old file.
func (l *Log) Set(cfg Config) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	old := l.current.Load()
	if old == nil && cfg.Path == "" || old != nil && old.Config == cfg {
		return nil
	}
	var next *target
	if cfg.Path != "" {
		next = &target{Config: cfg}
		if old != nil && old.Path == cfg.Path {
			next.file = old.file
		} else {
			f, err := openFile(cfg.Path, l.opt.Stdout, l.opt.Stderr)
			if err != nil {
				return fmt.Errorf("open the access log: %w", err)
			}
			next.file = f
		}
	}
	for i := range l.shards {
		s := &l.shards[i]
		s.mu.Lock()
		if len(s.lines) > 0 {
			l.retireLocked(batchOf{to: s.to, lines: s.lines})
			s.lines = nil
		}
		s.to = next
		s.mu.Unlock()
	}
	if old != nil && (next == nil || next.file != old.file) {
		l.retireLocked(batchOf{to: old, last: true})
	}
	l.current.Store(next)
	watch.Notify(l.wake)
	return nil
}

// retireLocked keeps the waiting lines of a replaced target, up to a limit: its writer
// may hang.
func (l *Log) retireLocked(b batchOf) {
	kept := len(b.lines)
	for _, r := range l.retired {
		kept += len(r.lines)
	}
	if kept > capacity {
		l.dropped.Add(uint64(bytes.Count(b.lines, []byte{'\n'})))
		b.lines = nil
	}
	l.retired = append(l.retired, b)
}

// On reports whether the log is on.
func (l *Log) On() bool { return l != nil && l.current.Load() != nil }

// Dropped returns how many lines were lost since the start.
func (l *Log) Dropped() uint64 {
	if l == nil {
		return 0
	}
	return l.dropped.Load()
}

// Reopen creates the file again soon if it was moved away. It does not wait.
func (l *Log) Reopen() { watch.Notify(l.reopen) }

// Close closes the file of a log that was never run.
func (l *Log) Close() error {
	if t := l.current.Swap(nil); t != nil {
		return t.file.close()
	}
	return nil
}

// Write logs an entry. It never waits for the file.
func (l *Log) Write(e *Entry) {
	s := &l.shards[rand.Uint32()&uint32(len(l.shards)-1)]
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.to == nil {
		return
	}
	most := capacity / len(l.shards)
	if len(s.lines) >= most {
		l.dropped.Add(1)
		return
	}
	before := len(s.lines)
	s.lines = e.append(s.lines, s.to.Format, s.to.Query)
	after := len(s.lines)
	if before == 0 || before < most/2 && after >= most/2 {
		watch.Notify(l.wake)
	}
}

// Run writes lines until ctx ends, and then the rest. It can be called once.
func (l *Log) Run(ctx context.Context) error {
	done := make(chan struct{})
	quit := make(chan struct{})
	go func() {
		defer close(done)
		l.write(quit)
	}()
	<-ctx.Done()
	close(quit)
	limit := time.NewTimer(stopWithin)
	defer limit.Stop()
	select {
	case <-done:
	case <-limit.C:
		// The target is a pipe without a reader. Closing a file ends the write; the write
		// to a stream ends with the process.
		l.log.Error("access log is incomplete: its file or reader is too slow")
		if t := l.current.Load(); t != nil && t.file.close() == nil && t.file.own() {
			<-done
		}
	}
	return nil
}
