package agents

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
)

// Host is a machine with a network of its own, such as a network namespace.
type Host interface {
	// Program returns a program as it runs on the host.
	Program(Program) Program
	// Dial connects from the host.
	Dial(ctx context.Context, network, address string) (net.Conn, error)
}

// NewOn returns an agent on a host, which has yet to be started. It has the default ports and no
// API client. Its configuration file is NAME.hcl in dir, where its data and log go too.
func NewOn(h Host, name, program, dir, config string) (*Agent, error) {
	base := filepath.Join(dir, name)
	config = fmt.Sprintf("node_name = %q\ndata_dir = %q\n%s", name, base, config)
	if err := os.WriteFile(base+".hcl", []byte(config), 0o600); err != nil {
		return nil, err
	}
	return &Agent{
		Program: h.Program(Program{Name: name, Path: program, Args: []string{"agent", "-config-file=" + base + ".hcl"}, Log: base + ".log"}),
		Check:   func(ctx context.Context) error { return checkHealthOn(ctx, h) },
	}, nil
}

func checkHealthOn(ctx context.Context, h Host) error {
	url := fmt.Sprintf("http://127.0.0.1:%d/v1/health/agent", defaultPorts[0])
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	response, err := (&http.Transport{DialContext: h.Dial, DisableKeepAlives: true}).RoundTrip(request)
	if err != nil {
		return err
	}
	text, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s", response.Status, text)
	}
	return errors.Join(err, response.Body.Close())
}
