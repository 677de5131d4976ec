package doctor

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/status/doctor"
	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/command/flags"
	"github.com/rondel-project/rondel/command/settings"
	"github.com/rondel-project/rondel/command/term"
)

const (
	serviceConfig = "/etc/rondel.d"
	maxAlike      = 12 // findings with the same advice that are shown; n members have n² links
)

// Command is `rondel doctor`.
type Command struct {
	flags.Base
	settings settings.Settings
}

// New returns the command.
func New(streams term.Streams) *Command {
	c := &Command{Base: flags.NewBase(streams, flags.Usage{
		Name: "doctor", Synopsis: "Find problems of the network and of this machine",
		Operands: "[PATH...]", Max: -1,
		Text: "Checks every pair of members (TCP, UDP, secret, version, clock, the proxy's ports), the virtual IPs, what users get, and this machine (file descriptors, disk, certificates, instances), " +
			"and says what to do about each problem. It works before a cluster has formed. The exit code is 1 if a check fails, and 0 with warnings alone.\n\n" +
			"If no agent responds, it checks whether one could start and reach the others. For that it takes the agent's files and options, " +
			"as `rondel validate` does; the default is " + serviceConfig + ".",
		Examples: []string{"rondel doctor", "rondel doctor -format=json", "rondel doctor web1.hcl"},
	})}
	c.settings.Declare(c.Set)
	c.WithFormat()
	c.WithAgent(c.run)
	return c
}

func (c *Command) run(ctx context.Context, client *api.Client, paths []string) error {
	d, err := c.examine(ctx, client, paths)
	if api.HasCode(err, api.CodeUnknownPath) {
		return errors.New("the agent is older than this command: restart it with this binary")
	}
	if err != nil {
		return err
	}
	if err := c.Show(d, func(w io.Writer) error { return write(w, d.Findings) }); err != nil {
		return err
	}
	var failed []string
	for _, f := range d.Findings {
		if f.Status == "critical" {
			failed = append(failed, f.Check)
		}
	}
	if len(failed) > 0 {
		return fmt.Errorf("failed checks: %s", strings.Join(slices.Compact(failed), ", "))
	}
	return nil
}

func (c *Command) examine(ctx context.Context, client *api.Client, paths []string) (*api.Diagnosis, error) {
	// This call has a timeout, so it also notices an agent that is frozen.
	_, err := client.Agent().Members(ctx)
	if !api.IsUnreachable(err) {
		return client.Agent().Doctor(ctx)
	}
	d := doctor.WithoutAgent(ctx, err, func() (config.Loaded, error) {
		if len(paths) == 0 && c.settings.Empty() && os.Getenv(config.EnvName("data_dir")) == "" {
			if _, err := os.ReadDir(serviceConfig); err != nil {
				return config.Loaded{}, err
			}
			paths = []string{serviceConfig}
		}
		return c.settings.Load(os.Environ(), paths...)
	})
	return &d, nil
}

var labels = map[string]string{"passing": "ok", "warning": "WARN", "critical": "FAIL"}

// write lists the findings. Those with the same advice stand together, and it follows once.
func write(w io.Writer, findings []api.Finding) error {
	var lines []string
	line := func(label, check, text string) {
		lines = append(lines, term.Clean(fmt.Sprintf("%-4s  %-12s  %s", label, check, text)))
	}
	for rest := slices.Clone(findings); len(rest) > 0; {
		first, alike := rest[0], 0
		isAlike := func(f api.Finding) bool { return f.Check == first.Check && f.Advice == first.Advice }
		for _, f := range rest {
			if !isAlike(f) {
				continue
			}
			if alike++; alike <= maxAlike {
				line(labels[f.Status], f.Check, f.Text)
			}
		}
		if alike > maxAlike {
			line("", "", fmt.Sprintf("and %d more, which -format=json lists", alike-maxAlike))
		}
		if first.Advice != "" {
			line("", "", "-> "+first.Advice)
		}
		rest = slices.DeleteFunc(rest, isAlike)
	}
	_, err := fmt.Fprintln(w, strings.Join(lines, "\n"))
	return err
}
