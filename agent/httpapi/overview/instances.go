package overview

import (
	"cmp"

	"github.com/rondel-project/rondel/agent/catalog/check"
	"github.com/rondel-project/rondel/api"
)

// instance is an instance with the words for it.
type instance struct {
	api.CatalogInstance
	name     string // that of its service, or its id if its member has several
	title    string // the name, and the member
	isNeeded bool   // no other one of its service is healthy
}

func (in instance) key() string { return "instance " + in.Member + " " + in.ID }

func (s *State) instances() (out []instance) {
	for _, svc := range s.Services {
		at, healthy := map[string]int{}, 0
		for _, in := range svc.Instances {
			if at[in.Member]++; in.Health == passing && !in.Maintenance {
				healthy++
			}
		}
		for _, in := range svc.Instances {
			name := either(at[in.Member] > 1, in.ID, in.Name)
			out = append(out, instance{CatalogInstance: in, name: name, title: name + " on " + in.Member, isNeeded: healthy == 0})
		}
	}
	return out
}

// checkedInstances returns those whose health says something about the application.
func (s *State) checkedInstances() (out []instance) {
	isAlive := map[string]bool{}
	for _, m := range s.Members {
		isAlive[m.Name] = m.Status == "alive"
	}
	for _, in := range s.instances() {
		if isAlive[in.Member] && !in.Orphaned && !in.Maintenance && in.Reason != check.NotChecked {
			out = append(out, in)
		}
	}
	return out
}

// knownHealth returns the last result of each instance's checks, by its key. One without any counts as passing.
func knownHealth(old, now *State) map[string]string {
	out := map[string]string{}
	for _, in := range now.instances() {
		out[in.key()] = cmp.Or(old.health[in.key()], passing)
	}
	for _, in := range now.checkedInstances() {
		out[in.key()] = in.Health
	}
	return out
}

func healthEvents(old, now *State) (out []event) {
	for _, in := range now.instances() {
		e := event{kind: "service", level: now.health[in.key()]}
		switch e.level {
		case cmp.Or(old.health[in.key()], passing):
			continue
		case passing:
			e.text = in.title + " is healthy"
		case critical:
			e.text = in.title + " is not healthy" + because(in.Reason)
		default:
			e.text = in.title + " reports a warning" + because(in.Reason)
		}
		out = append(out, e)
	}
	return out
}
