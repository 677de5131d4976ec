package nginx

import (
	"slices"
	"time"
)

// longestTimeout is the limit of the options.
const longestTimeout = 720 * time.Hour

// timeoutOptions has the option in the proxy's timeouts for each directive about clients.
var timeoutOptions = map[string]string{"keepalive_timeout": "idle", "client_header_timeout": "header", "client_body_timeout": "body", "send_timeout": "body"}

// readTimeout keeps a timeout for clients until addTimeouts compares it with the others.
func (rd *reader) readTimeout(d *directive) {
	if timeOf(d) > 0 {
		rd.timeouts = append(rd.timeouts, d)
	} else {
		rd.log.Remark(d, "timeouts."+timeoutOptions[d.Name]+" keeps its default, since it must be a time above 0")
	}
}

// addTimeouts gives each option the longest time that a server has for it, since it holds for all routes.
func (rd *reader) addTimeouts() {
	longest := map[string]time.Duration{}
	for _, d := range rd.timeouts {
		longest[timeoutOptions[d.Name]] = max(longest[timeoutOptions[d.Name]], timeOf(d))
	}
	for name, option := range timeoutOptions {
		if slices.ContainsFunc(rd.site.servers, func(s *server) bool { return s.last(name) == nil }) {
			longest[option] = max(longest[option], defaultTimeout(name))
		}
	}
	rd.site.proxy.Timeouts = map[string]string{}
	for _, d := range rd.timeouts {
		option := timeoutOptions[d.Name]
		if rd.site.proxy.Timeouts[option] = formatDuration(longest[option]); timeOf(d) != longest[option] {
			rd.log.Remark(d, "timeouts."+option+" holds for all routes, so it has the longest time that nginx has for any of them")
		}
	}
}

func timeOf(d *directive) time.Duration {
	wait, _ := parseDuration(d.Arg(0)) // 0 if it is no time
	return min(wait, longestTimeout)
}

func defaultTimeout(name string) time.Duration {
	if name == "keepalive_timeout" {
		return 75 * time.Second
	}
	return time.Minute
}

// noteTuning names what becomes of a timeout or a limit that is not translated, also of those within the block events.
func (l *Log) noteTuning(d *directive) {
	for _, line := range append([]*directive{d}, d.Block...) {
		if r := rowOfLine(line); r.effect == harmless && r.differs != "" {
			l.Remark(line, r.differs)
		}
	}
}
