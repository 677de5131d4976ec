package validate

import (
	"bytes"
	"errors"
	"os"
	"slices"

	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginxconf"
)

// load reads the configuration. A converted file is only a part of one, so by itself it need not have the agent's own options.
func (c *Command) load(paths []string) (config.Loaded, error) {
	loaded, err := c.settings.Load(os.Environ(), paths...)
	problems, _ := errors.AsType[config.Problems](err)
	isAgents := func(p config.Problem) bool {
		return p.Line == 0 && slices.Contains([]string{"data_dir", "secret", "advertise"}, p.Option)
	}
	if len(paths) != 1 || !c.settings.Empty() || !slices.ContainsFunc(problems, isAgents) || !bytes.HasPrefix(textOf(paths[0]), []byte(draft.Heading)) {
		return loaded, err
	}
	loaded.Warnings = slices.DeleteFunc(loaded.Warnings, func(p config.Problem) bool { return p.Option == "bootstrap_expect" })
	if problems = slices.DeleteFunc(problems, isAgents); len(problems) > 0 {
		return loaded, problems
	}
	loaded.Warnings = append(loaded.Warnings, config.Problem{Origin: config.Origin{Source: paths[0]}, Rule: "is checked by itself: an agent also needs data_dir and a secret"})
	return loaded, nil
}

// nginxFile returns the one problem to report if a file that cannot be parsed is one of nginx, or else nil.
func nginxFile(problems config.Problems) *config.Problem {
	checked := map[string]bool{}
	for _, p := range problems {
		if p.Option == "" && !checked[p.Source] && nginxconf.Resembles(textOf(p.Source)) {
			return &config.Problem{Origin: config.Origin{Source: p.Source}, Rule: "is a configuration of nginx: `rondel convert nginx " + p.Source + "` translates it"}
		}
		checked[p.Source] = checked[p.Source] || p.Option == ""
	}
	return nil
}

// textOf returns the text of a regular file, or nothing.
func textOf(name string) []byte {
	text, _ := nginxconf.Disk{}.Read(name) // loading has reported why
	return text
}
