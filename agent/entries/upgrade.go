package entries

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/internal/fault"
	"github.com/rondel-project/rondel/agent/internal/option"
	"github.com/rondel-project/rondel/agent/member"
)

// checkProtocol rejects entries that some member could not read. Such a member would ignore a
// whole route, and so open a path that the route protects.
func (e *Entries) checkProtocol(list ...config.Entry) error {
	if e.Sessions.View().Table.Speaks(member.Protocol3) {
		return nil
	}
	for _, entry := range list {
		if what := beyondProtocol2(entry); what != "" {
			return fault.New(fault.ErrConflict, fmt.Errorf("nothing was written: %s %s: %s needs all agents to be upgraded", entry.Kind, entry.Name, what))
		}
	}
	return nil
}

// beyondProtocol2 names what agents of Protocol2 cannot read in a canonical entry, or returns "".
func beyondProtocol2(entry config.Entry) string {
	var options map[string]any
	if json.Unmarshal(entry.Options, &options) != nil {
		return "" // config.CheckEntry reports it
	}
	if entry.Kind == config.KindService && options["protocol"] == "fastcgi" {
		return `protocol = "fastcgi"`
	}
	if entry.Kind != config.KindRoute {
		return ""
	}
	for _, name := range []string{"allow", "buffer", "error_page", "fastcgi", "files", "headers", "rate_limit", "respond", "strip_prefix"} {
		if options[name] != nil {
			return name
		}
	}
	for _, name := range []string{"host", "path"} {
		if _, list := options[name].([]any); list {
			return "a list for " + name
		}
	}
	if sticky, _ := options["sticky"].(map[string]any); sticky["enabled"] != nil {
		return "sticky.enabled"
	}
	if host, _ := options["host"].(string); host != "" && !option.IsHost(strings.TrimPrefix(host, "*.")) {
		return "a host with a final dot or letters outside ASCII"
	}
	return ""
}
