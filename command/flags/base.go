package flags

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/command/term"
)

// Base is the common part of all commands: options, streams, exit codes. A command
// that uses no agent adds a method Run.
type Base struct {
	*Set
	term.Streams

	format string
	yes    bool
	agent  api.Config
	action Action
}

// Action is what a command does with an agent. An interrupt ends the context.
type Action func(ctx context.Context, c *api.Client, args []string) error

// NewBase returns a command that needs no agent.
func NewBase(streams term.Streams, u Usage) Base {
	return Base{Set: New(u), Streams: streams}
}

// WithFormat declares -format. The command must be at its final address.
func (b *Base) WithFormat() {
	b.format = "table"
	b.Func("format", "table|json", "table for people, json for scripts (default table)", false, func(text string) error {
		b.format = text
		return Choose(&b.format, "format", "table", "json")
	})
}

// serviceSocket is the unix socket of an agent that runs as a system service. Only root can
// create its directory, but any user can listen at the API's port while the agent is down.
const serviceSocket = "/var/lib/rondel/api.sock"

// defaultAgent returns the connection that the environment describes. If that names no
// address, it uses the socket, provided that this user can open it.
func defaultAgent(socket string) api.Config {
	c := api.DefaultConfig()
	if os.Getenv(api.EnvAddress) == "" && unix.Access(socket, unix.W_OK) == nil {
		c.Address = "unix://" + socket
	}
	return c
}

// DefaultAgent returns the connection that commands use without options.
func DefaultAgent() api.Config { return defaultAgent(serviceSocket) }

// WithAgent makes Run connect to an agent for the action, and declares the options for
// the connection; environment variables give their defaults. The command must be at its
// final address.
func (b *Base) WithAgent(action Action) {
	b.agent, b.action = defaultAgent(serviceSocket), action
	text := func(p *string, name, placeholder, usage string) {
		b.Func(name, placeholder, usage, false, func(s string) error { *p = s; return nil })
		b.Set.agent = append(b.Set.agent, name)
	}
	text(&b.agent.Address, "http-addr", "ADDRESS", "the agent's HTTP API: host:port, http://…, https://… or unix://… (environment: "+api.EnvAddress+", default unix://"+serviceSocket+" if you can open it, else "+api.DefaultAddress+")")
	text(&b.agent.Token, "token", "TOKEN", "API token (environment: "+api.EnvToken+", which ps does not show)")
	text(&b.agent.CAFile, "ca-file", "FILE", "PEM certificates of the CAs that sign the agent's certificate (environment: "+api.EnvCACert+")")
	text(&b.agent.ClientCert, "client-cert", "FILE", "PEM certificate of this client (environment: "+api.EnvClientCert+")")
	text(&b.agent.ClientKey, "client-key", "FILE", "PEM key of that certificate (environment: "+api.EnvClientKey+")")
}

// Synopsis returns the command's line in a list.
func (b *Base) Synopsis() string { return b.usage.Synopsis }

// JSON reports whether -format=json was given.
func (b *Base) JSON() bool { return b.format == "json" }

// Execute parses the command line, runs do and returns the exit code. An
// interrupt ends the context, a second one the process.
func (b *Base) Execute(args []string, do func(ctx context.Context, args []string) error) int {
	rest, err := b.Parse(args)
	if err == nil {
		ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
		defer stop()
		context.AfterFunc(ctx, stop)
		err = do(ctx, rest)
	}
	return b.Exit(err)
}

// Exit writes err to the right stream and returns the exit code for it.
func (b *Base) Exit(err error) int {
	var usage *UsageError
	switch {
	case err == nil:
		return 0
	case errors.Is(err, ErrHelp):
		fmt.Fprintln(b.Out, b.Help())
		return 0
	case errors.As(err, &usage):
		term.Fail(b.Err, err)
		fmt.Fprintf(b.Err, "Usage: %s\nTry `rondel %s -h`.\n", b.usage.line(), b.usage.Name)
		return 2
	}
	term.Fail(b.Err, err)
	return 1
}

// Run executes a command that uses an agent, and returns the exit code.
func (b *Base) Run(args []string) int {
	return b.Execute(args, func(ctx context.Context, rest []string) error {
		c, err := api.NewClient(b.agent)
		if errors.Is(err, api.ErrAddress) {
			return Misuse("%v", err)
		}
		if err != nil {
			return err
		}
		defer c.Close()
		err = b.action(ctx, c, rest)
		var authority *tls.CertificateVerificationError
		var refused *net.OpError
		switch {
		case errors.As(err, &authority) && b.agent.CAFile == "":
			return fmt.Errorf("%w; name the authority of the agent's certificate with -ca-file or %s", err, api.EnvCACert)
		case errors.As(err, &refused) && refused.Op == "remote error" && b.agent.ClientCert == "": // crypto/tls's, for an alert
			return fmt.Errorf("%w; use -client-cert and -client-key", err)
		case api.HasCode(err, api.CodeUnauthorized) && b.agent.Token == "":
			return fmt.Errorf("%w; commands send the token in %s", err, api.EnvToken)
		case api.IsUnreachable(err):
			return fmt.Errorf("%w; is an agent running there? Use -http-addr or %s for another address", err, api.EnvAddress)
		}
		return err
	})
}

// SessionID returns the session id in an argument, which may be the whole value of the
// proxy's cookie: the id, a dot and the tag of an instance. The ids of Redis clients'
// sessions begin with "key:" and can contain dots.
func SessionID(text string) string {
	if strings.HasPrefix(text, "key:") {
		return text
	}
	id, _, _ := strings.Cut(text, ".")
	return id
}

// askEvery is the time between two questions of Await.
const askEvery = 200 * time.Millisecond

// Await asks until nothing is left to wait for, and shows on stderr what remains. It
// fails after the limit, if that is not 0.
func (b *Base) Await(ctx context.Context, limit time.Duration, ask func(context.Context) (left string, err error)) error {
	began := time.Now()
	tick := time.NewTicker(askEvery)
	defer tick.Stop()
	line := term.NewLine(b.Err)
	defer line.Clear()
	for last := ""; ; {
		left, err := ask(ctx)
		switch {
		case ctx.Err() != nil:
			return errors.New("interrupted")
		case err != nil || left == "":
			return err
		case limit > 0 && time.Since(began) > limit:
			return fmt.Errorf("after %s %s", limit, left)
		case left != last:
			last = left
			line.Set(left)
		}
		select {
		case <-ctx.Done():
		case <-tick.C:
		}
	}
}

// Show writes value as JSON with -format=json, else the table.
func (b *Base) Show(value any, table func(w io.Writer) error) error {
	if b.JSON() {
		return term.WriteJSON(b.Out, value)
	}
	return table(b.Out)
}
