package services

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"unicode/utf8"

	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/command/flags"
	"github.com/rondel-project/rondel/command/term"
)

// Register registers instances.
type Register struct{ flags.Base }

// NewRegister returns the command.
func NewRegister(streams term.Streams) *Register {
	c := &Register{Base: flags.NewBase(streams, flags.Usage{
		Name: "services register", Synopsis: "Register instances from a file",
		Operands: "FILE", Min: 1, Max: 1, Args: "the file that describes the instance",
		Text: "Registers the instances in a file with the agent, or replaces those with the same id. They get traffic when their checks pass.\n\n" +
			"The file contains service blocks as in the agent's configuration, in HCL or JSON, or one JSON object as for the HTTP API. A dash means stdin.\n\n" +
			"   service \"shop\" {\n    port = 8080\n    check { http = \"/health\" }\n  }",
		Examples: []string{"rondel services register shop.hcl", `echo '{"Name": "shop", "Port": 8080}' | rondel services register -`},
	})}
	c.WithAgent(c.run)
	return c
}

func (c *Register) run(ctx context.Context, client *api.Client, args []string) error {
	text, name, err := c.ReadText(args[0])
	if err != nil {
		return err
	}
	list, err := parse(name, text)
	if err != nil {
		return err
	}
	for _, s := range list {
		if s.ID == "" {
			s.ID = s.DefaultID() // it is printed here
		}
		result, err := client.Agent().Register(ctx, s)
		if err != nil {
			return fmt.Errorf("register %s: %w", s.ID, err)
		}
		if _, err := fmt.Fprintf(c.Out, "Registered %s.\n", term.Clean(s.ID)); err != nil {
			return err
		}
		if result.Warning != "" {
			fmt.Fprintln(c.Err, "Warning:", term.Clean(result.Warning))
		}
	}
	return nil
}

// parse reads the form of the API, which has a key "Name", or that of the configuration.
func parse(name string, text []byte) ([]api.ServiceRegistration, error) {
	var probe map[string]json.RawMessage
	if json.Unmarshal(text, &probe) == nil && (probe["Name"] != nil || probe["name"] != nil) && utf8.Valid(text) {
		dec := json.NewDecoder(bytes.NewReader(text))
		dec.DisallowUnknownFields()
		var one api.ServiceRegistration
		if err := dec.Decode(&one); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		return []api.ServiceRegistration{one}, nil
	}
	return config.ParseServices(name, text)
}
