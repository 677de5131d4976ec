package entries

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/internal/fault"
	"github.com/rondel-project/rondel/agent/internal/option"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// checkProtocol rejects entries that some member could not read. Such a member would ignore a
// whole route, and so open a path that the route protects.
func (e *Entries) checkProtocol(list ...config.Entry) error {
	spoken := e.Sessions.View().Table.Protocol()
	for _, entry := range list {
		if what := beyond(spoken, entry); what != "" {
			return fault.New(fault.ErrConflict, fmt.Errorf("nothing was written: %s %s: %s needs all agents to be upgraded", entry.Kind, entry.Name, what))
		}
	}
	return nil
}

// beyond names what agents of a protocol cannot read in a canonical entry, or returns "".
func beyond(spoken member.Protocol, entry config.Entry) string {
	var options map[string]any
	if json.Unmarshal(entry.Options, &options) != nil {
		return "" // config.CheckEntry reports it
	}
	if entry.Kind == config.KindRoute {
		for _, name := range route.OptionsBeyond(spoken) {
			if isWritten(options, name) {
				return name
			}
		}
	}
	if spoken < member.Protocol3 {
		return valueOfProtocol3(entry.Kind, options)
	}
	return ""
}

// isWritten reports whether a block has an option, whose name has its sections before it.
func isWritten(options map[string]any, name string) bool {
	section, rest, nested := strings.Cut(name, ".")
	if inner, _ := options[section].(map[string]any); nested {
		return isWritten(inner, rest)
	}
	return options[name] != nil
}

// valueOfProtocol3 names a value that Protocol3 has added to an older option, or returns "".
func valueOfProtocol3(kind string, options map[string]any) string {
	if kind == config.KindService && options["protocol"] == "fastcgi" {
		return `protocol = "fastcgi"`
	}
	if kind != config.KindRoute {
		return ""
	}
	for _, name := range []string{"host", "path"} {
		if _, list := options[name].([]any); list {
			return "a list for " + name
		}
	}
	if host, _ := options["host"].(string); host != "" && !option.IsHost(strings.TrimPrefix(host, "*.")) {
		return "a host with a final dot or letters outside ASCII"
	}
	return ""
}
