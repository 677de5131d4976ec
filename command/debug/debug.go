package debug

import (
	"archive/tar"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/command/flags"
	"github.com/rondel-project/rondel/command/term"
)

const (
	maxLog      = 16 << 20 // bytes
	collectTime = time.Minute
)

// documents maps files of the archive to the endpoints that they come from.
var documents = map[string]string{
	"members.json": "/v1/agent/members", "ring.json": "/v1/ring", "overview.json": "/v1/status/overview",
	"raft.json": "/v1/operator/raft/configuration", "settings.json": "/v1/operator/settings",
	"instances.json": "/v1/agent/services", "catalog.json": "/v1/catalog/services", "agent.json": "/v1/agent/self",
}

// Command is `rondel debug`.
type Command struct {
	flags.Base
	output   string
	duration time.Duration
}

// New returns the command.
func New(streams term.Streams) *Command {
	c := &Command{duration: 10 * time.Second, Base: flags.NewBase(streams, flags.Usage{
		Name: "debug", Synopsis: "Write an archive for a bug report", Option: "output",
		Text: "Writes a .tar.gz with this agent's view of the cluster, its options, the result of `rondel doctor`, profiles, and its log and metrics over some seconds.\n\n" +
			"The archive has no secrets, tokens, passwords, header values, session ids, session contents or output of applications. " +
			"It does have names and addresses, file paths, and the notes of heartbeats and maintenance.",
		Examples: []string{"rondel debug", "rondel debug -duration=2m -output=web1.tar.gz"},
	})}
	c.String(&c.output, "output", "FILE", "the archive, or - for stdout (default rondel-debug-TIME.tar.gz)")
	c.Duration(&c.duration, "duration", "how long the log is recorded; an interrupt ends that early (default 10s)")
	c.WithAgent(c.run)
	return c
}

func (c *Command) run(ctx context.Context, client *api.Client, _ []string) error {
	// These two say what to hide, so there is no archive without them.
	options, err := client.ConfigEntries().Effective(ctx)
	if err != nil {
		return err
	}
	instances, err := client.Agent().Services(ctx)
	if err != nil {
		return err
	}
	a := &archive{files: map[string][]byte{}, filter: newFilter(options, instances)}
	a.addJSON("config.json", options, nil)
	name := "rondel-debug-" + time.Now().UTC().Format("20060102-150405")
	path := cmp.Or(c.output, name+".tar.gz")
	if err := c.WriteFile(path, func(w io.Writer) error {
		_, _ = fmt.Fprintf(c.Err, "Recording for %s.\n", c.duration)
		c.collect(ctx, client, a)
		return a.write(w, name)
	}); err != nil {
		return err
	}
	if missing := a.files[errorsFile]; missing != nil {
		_, _ = fmt.Fprintf(c.Err, "Warning: the archive is incomplete:\n%s", term.CleanLines(string(missing)))
	}
	if path != "-" {
		_, err = fmt.Fprintf(c.Out, "Wrote %s.\n", term.Clean(path))
	}
	return err
}

// collect gets what it can: an agent in trouble does not respond to everything.
func (c *Command) collect(ctx context.Context, client *api.Client, a *archive) {
	recording, stop := context.WithTimeout(ctx, c.duration)
	defer stop()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), c.duration+collectTime)
	defer cancel()
	agent := client.Agent()
	var all sync.WaitGroup
	defer all.Wait()
	for file, path := range documents {
		all.Go(func() {
			document, err := client.Raw(ctx, http.MethodGet, path, nil, nil)
			a.addJSON(file, document, err)
		})
	}
	all.Go(func() {
		health, err := client.Health().Agent(ctx)
		a.addJSON("health.json", health, err)
		diagnosis, err := agent.Doctor(ctx)
		a.addJSON("doctor.json", diagnosis, err)
	})
	metrics, err := agent.MetricsText(ctx)
	a.addText("metrics-before.txt", metrics, err)
	var lines []byte
	log, err := agent.Monitor(recording, "debug")
	if err == nil {
		lines, _ = io.ReadAll(io.LimitReader(log, maxLog)) // the end of the recording is an error
		_ = log.Close()
	}
	a.addText("agent.log", string(lines), err)
	metrics, err = agent.MetricsText(ctx)
	a.addText("metrics-after.txt", metrics, err)
	profiles, err := agent.Profiles(ctx)
	for _, name := range []string{"goroutine", "heap"} {
		a.add(name+".pprof", profiles[name], err)
	}
}

const errorsFile = "errors.txt"

// archive collects files. All text passes its filter.
type archive struct {
	filter filter
	mu     sync.Mutex
	files  map[string][]byte
}

// add adds a file, or the reason why it is missing.
func (a *archive) add(name string, content []byte, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if err != nil {
		name, content = errorsFile, fmt.Appendf(a.files[errorsFile], "%s: %s\n", name, a.filter.text(err.Error()))
	}
	a.files[name] = content
}

func (a *archive) addText(name, text string, err error) {
	a.add(name, []byte(a.filter.text(text)), err)
}

func (a *archive) addJSON(name string, value any, err error) {
	text, bad := a.filter.document(value)
	a.add(name, text, cmp.Or(err, bad))
}

func (a *archive) write(w io.Writer, dir string) error {
	zipped := gzip.NewWriter(w)
	out := tar.NewWriter(zipped)
	for _, name := range slices.Sorted(maps.Keys(a.files)) {
		header := tar.Header{Name: dir + "/" + name, Mode: 0o600, Size: int64(len(a.files[name])), ModTime: time.Now().Truncate(time.Second)}
		if err := out.WriteHeader(&header); err != nil {
			return err
		}
		if _, err := out.Write(a.files[name]); err != nil {
			return err
		}
	}
	return errors.Join(out.Close(), zipped.Close())
}
