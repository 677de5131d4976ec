package snapshot

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/rondel-project/rondel/agent/ring/snapshot"
	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/command/flags"
	"github.com/rondel-project/rondel/command/term"
)

// fileArgument describes the argument of restore and inspect.
const fileArgument = "a file that `rondel snapshot save` has written, or - for stdin,"

// Save writes a snapshot.
type Save struct{ flags.Base }

// NewSave returns the command.
func NewSave(streams term.Streams) *Save {
	c := &Save{Base: flags.NewBase(streams, flags.Usage{
		Name: "snapshot save", Synopsis: "Save the state of the ring to a file",
		Operands: "FILE", Min: 1, Max: 1, Args: "the file to write, or - for stdout",
		Text: "Saves what the cluster has agreed on: its settings, the entries of `rondel config`, the list of API tokens, the keys that sign session ids, and the members with their slots. Sessions are not in it. An older file of that name is replaced when the new one is complete.\n\n" +
			"The file contains secrets: whoever reads it can create valid session ids. Only its owner can read it; store copies encrypted. The command needs the role operator.",
		Examples: []string{"rondel snapshot save /var/backups/rondel.snapshot"},
	})}
	c.WithAgent(c.run)
	return c
}

func (c *Save) run(ctx context.Context, client *api.Client, args []string) error {
	b, err := client.Operator().SaveSnapshot(ctx)
	if err != nil {
		return fmt.Errorf("save a snapshot: %w", err)
	}
	file, err := snapshot.Decode(b)
	if err != nil {
		return fmt.Errorf("%s has sent no complete snapshot: %w", client.Address(), err)
	}
	err = c.WriteFile(args[0], func(to io.Writer) error {
		_, err := to.Write(b)
		return err
	})
	if err != nil || args[0] == "-" {
		return err
	}
	if leader, err := client.Status().Leader(ctx); err != nil || leader == "" {
		fmt.Fprintln(c.Err, "There is no leader now: the snapshot contains what this agent knew last.")
	}
	_, err = fmt.Fprintf(c.Out, "Saved the ring at epoch %d to %s.\n", file.Epoch, term.Clean(args[0]))
	return err
}

// Restore restores a snapshot.
type Restore struct {
	flags.Base
	force bool
}

// NewRestore returns the command.
func NewRestore(streams term.Streams) *Restore {
	c := &Restore{Base: flags.NewBase(streams, flags.Usage{
		Name: "snapshot restore", Synopsis: "Restore settings, configuration, tokens and keys from a file",
		Operands: "FILE", Min: 1, Max: 1, Args: fileArgument,
		Text: "Restores the settings of the cluster, the entries of `rondel config` and the list of API tokens from a snapshot, and makes the session ids valid that were issued when it was saved. " +
			"The cluster keeps running: its members, their slots and sessions stay, newer session ids remain valid, and a token that was revoked since remains revoked. " +
			"Only other limits of sessions, or another cluster's keys, can cost sessions. " + flags.ConfirmHelp + "\n\n" +
			"If all machines were lost, create a new cluster with the same `secret`, and restore the snapshot there with -force, before its first users come. The command needs the role operator.",
		Examples: []string{"rondel snapshot restore /var/backups/rondel.snapshot", "rondel snapshot restore -force /var/backups/rondel.snapshot"},
	})}
	c.Bool(&c.force, "force", "restore the snapshot of another cluster, which this one replaces")
	c.WithYes()
	c.WithAgent(c.run)
	return c
}

func (c *Restore) run(ctx context.Context, client *api.Client, args []string) error {
	b, file, err := read(&c.Base, args[0])
	if err != nil {
		return err
	}
	if losses := c.losses(ctx, client, file); len(losses) > 0 {
		if err := c.Confirm(ctx, strings.Join(losses, "; ")+". The command cannot know how many these are, if any."); err != nil {
			return err
		}
	}
	s, err := client.Operator().RestoreSnapshot(ctx, b, c.force)
	if err != nil {
		return fmt.Errorf("restore %s: %w", args[0], err)
	}
	_, err = fmt.Fprintf(c.Out, "Restored the snapshot of %s. `rondel operator show` shows the settings and what remains to be done.\n", s.Created.Format(time.RFC3339))
	return err
}

// losses says what restoring a file can destroy. If the agent does not say what it has now, it
// rejects the file too.
func (c *Restore) losses(ctx context.Context, client *api.Client, file snapshot.File) []string {
	b, err := client.Operator().SaveSnapshot(ctx)
	if err != nil {
		return nil
	}
	now, err := snapshot.Decode(b)
	if err == nil && now.Cluster != file.Cluster && !c.force {
		return nil
	}
	if some, err := client.Sessions().List(ctx, api.SessionList{Limit: 1}); err == nil && len(some) == 0 {
		return nil
	}
	var losses []string
	if err == nil {
		losses, err = file.Losses(now)
	}
	if err != nil {
		return []string{fmt.Sprintf("sessions may be lost, since this version cannot compare the snapshot with the cluster (%v)", err)}
	}
	return losses
}

// Inspect describes a snapshot.
type Inspect struct{ flags.Base }

// NewInspect returns the command.
func NewInspect(streams term.Streams) *Inspect {
	c := &Inspect{Base: flags.NewBase(streams, flags.Usage{
		Name: "snapshot inspect", Synopsis: "Describe a snapshot",
		Operands: "FILE", Min: 1, Max: 1, Args: fileArgument,
		Text:     "Checks that a snapshot is complete, and prints what it is: the cluster, the time, the members and settings. It prints no secret and needs no agent.",
		Examples: []string{"rondel snapshot inspect /var/backups/rondel.snapshot"},
	})}
	c.WithFormat()
	return c
}

// Run executes the command.
func (c *Inspect) Run(args []string) int {
	return c.Execute(args, func(_ context.Context, args []string) error {
		_, file, err := read(&c.Base, args[0])
		if err != nil {
			return err
		}
		s := file.Snapshot
		return c.Show(s, func(w io.Writer) error {
			t := term.NewTable()
			t.Row("Cluster", s.Cluster)
			t.Row("Created", s.Created.Format(time.RFC3339))
			t.Row("Version", s.Version)
			t.Row("Epoch", s.Epoch)
			t.Row("Members", strings.Join(s.Members, ", "))
			t.Row("Keys of session ids", s.Keys)
			t.Row("API tokens", s.Tokens)
			t.Row("Entries of the configuration", s.Entries)
			for _, name := range slices.Sorted(maps.Keys(s.Settings)) {
				t.Row(name, fmt.Sprint(s.Settings[name]))
			}
			return t.Write(w)
		})
	})
}

// read returns a file as it is and decoded.
func read(c *flags.Base, path string) ([]byte, snapshot.File, error) {
	b, name, err := c.ReadFile(path, snapshot.MaxSize)
	if err != nil {
		return nil, snapshot.File{}, err
	}
	file, err := snapshot.Decode(b)
	if err != nil {
		err = fmt.Errorf("%s: %w", name, err)
	}
	return b, file, err
}
