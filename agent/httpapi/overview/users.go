package overview

import (
	"cmp"
	"net"
	"regexp"
	"slices"
	"strconv"

	"github.com/rondel-project/rondel/agent/status/verdict"
	"github.com/rondel-project/rondel/api"
)

// virtualIPEvents says which members have taken a virtual IP.
func virtualIPEvents(old, now *State) (out []event) {
	for _, m := range now.Members {
		for _, ip := range m.VirtualIPs {
			if !slices.ContainsFunc(old.Members, func(was api.Member) bool { return was.Name == m.Name && slices.Contains(was.VirtualIPs, ip) }) {
				out = append(out, event{kind: "virtual_ip", level: passing, text: m.Name + " took the virtual IP " + ip})
			}
		}
	}
	return out
}

// errorEvents says when users begin and cease to get errors.
func errorEvents(old, now *State) (out []event) {
	known := map[string]bool{}
	for _, was := range old.Verdict {
		known[withoutDigits(was.Text)] = true
	}
	for _, f := range now.Verdict {
		if f.Check == verdict.Requests && !known[withoutDigits(f.Text)] {
			out = append(out, event{kind: "requests", level: either(f.Down, critical, warning), text: now.capital(f.Text)})
		}
	}
	// At an agent that does not serve, errors end only because nobody asks.
	if !old.Verdict.Passes(verdict.Requests) && now.Verdict.Passes(verdict.Requests) && now.Verdict.Passes(verdict.Serving) {
		out = append(out, event{kind: "requests", level: passing, text: "Users get their pages again"})
	}
	return out
}

var percentage = regexp.MustCompile(`\d+ %`)

// withoutDigits returns what stays of a text while its percentages change.
func withoutDigits(text string) string { return percentage.ReplaceAllString(text, "%") }

// placeOf returns where an instance listens.
func placeOf(in api.CatalogInstance) string {
	return cmp.Or(in.Socket, net.JoinHostPort(in.Address, strconv.Itoa(in.Port)))
}
