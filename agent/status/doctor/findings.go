package doctor

import (
	"fmt"
	"slices"

	"github.com/rondel-project/rondel/agent/catalog/check"
	"github.com/rondel-project/rondel/api"
)

// order lists the checks, causes before their effects.
var order = []string{"agent", "config", "address", "ports", "tcp", "udp", "secret", "version", "clock", "cluster", "zones", "proxy", "descriptors", "disk", "certificates", "instances", "requests"}

// findings collects results.
type findings []api.Finding

func (f *findings) add(status check.Status, name, text, advice string) {
	if one := (api.Finding{Check: name, Status: string(status), Text: text, Advice: advice}); !slices.Contains(*f, one) {
		*f = append(*f, one)
	}
}

func (f *findings) fail(name, text, advice string) { f.add(check.Critical, name, text, advice) }
func (f *findings) warn(name, text, advice string) { f.add(check.Warning, name, text, advice) }

// pass says what a check has established, unless it has found something.
func (f *findings) pass(name, format string, args ...any) {
	if !slices.ContainsFunc(*f, func(one api.Finding) bool { return one.Check == name }) {
		f.add(check.Passing, name, fmt.Sprintf(format, args...), "")
	}
}

func (f findings) diagnosis(node string) api.Diagnosis {
	slices.SortStableFunc(f, func(a, b api.Finding) int { return slices.Index(order, a.Check) - slices.Index(order, b.Check) })
	return api.Diagnosis{Node: node, Findings: f}
}
