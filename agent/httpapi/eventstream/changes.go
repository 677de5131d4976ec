package eventstream

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/rondel-project/rondel/api"
)

// Changes compares the state of the cluster with what a reader has received.
type Changes struct {
	members  map[string]api.Member
	services map[string]api.CatalogService
	sessions map[string]int
	missing  []api.MissingCopies
	summary  api.Summary
	figures  time.Time // of the last history that was sent

	// Seen is the number that came with the last overview.
	Seen uint64
}

// Members returns an event for each member that is new or has another status,
// role, address or virtual IP. Load is left out: it changes all the time.
func (c *Changes) Members(now []api.Member) []api.Event {
	var out []api.Event
	next := make(map[string]api.Member, len(now))
	for _, m := range now {
		next[m.Name] = m
		old := c.members[m.Name]
		if old.Status != m.Status || old.Role != m.Role || old.Addr != m.Addr || old.ID != m.ID || !slices.Equal(old.VirtualIPs, m.VirtualIPs) {
			out = append(out, Event("member", m))
		}
	}
	for name, m := range c.members {
		if _, ok := next[name]; !ok {
			m.Status = "left"
			out = append(out, Event("member", m))
		}
	}
	c.members = next
	return out
}

// Services returns an event for each service whose instances or their health have
// changed. Counts and load are left out.
func (c *Changes) Services(now []api.CatalogService) []api.Event {
	var out []api.Event
	next := make(map[string]api.CatalogService, len(now))
	for _, svc := range now {
		svc.Instances = slices.Clone(svc.Instances)
		for i := range svc.Instances {
			in := &svc.Instances[i]
			in.Load, in.InFlight, in.NewSessions = 0, 0, 0
		}
		next[svc.Name] = svc
		if !reflect.DeepEqual(c.services[svc.Name], svc) {
			out = append(out, Event("service", svc))
		}
	}
	for name := range c.services {
		if _, ok := next[name]; !ok {
			out = append(out, Event("service", api.CatalogService{Name: name, Tags: []string{}, Routes: []string{}, Instances: []api.CatalogInstance{}}))
		}
	}
	c.services = next
	return out
}

// Sessions returns an event if a member's number of sessions has changed.
func (c *Changes) Sessions(now map[string]int) []api.Event {
	if reflect.DeepEqual(c.sessions, now) {
		return nil
	}
	c.sessions = now
	return []api.Event{Event("sessions", now)}
}

// Copies returns an event if other copies of sessions are missing than before.
func (c *Changes) Copies(missing []api.MissingCopies) []api.Event {
	if slices.Equal(c.missing, missing) {
		return nil
	}
	c.missing = missing
	return []api.Event{Event("copies", append([]api.MissingCopies{}, missing...))}
}

// Overview returns events for another summary, for what has happened, and for new figures.
func (c *Changes) Overview(now api.Overview, seen uint64) []api.Event {
	var out []api.Event
	if !reflect.DeepEqual(c.summary, now.Summary) {
		out = append(out, Event("summary", now.Summary))
	}
	for _, e := range now.Events {
		out = append(out, Event("timeline", e))
	}
	if !c.figures.Equal(now.History.End) {
		out = append(out, Event("history", now.History))
	}
	c.summary, c.figures, c.Seen = now.Summary, now.History.End, seen
	return out
}

// Event returns an event with a value as JSON.
func Event(kind string, v any) api.Event {
	data, err := json.Marshal(v)
	if err != nil {
		// Values are types of package api, which can always be encoded.
		panic(fmt.Sprintf("event %s: %v", kind, err))
	}
	return api.Event{Type: kind, Data: data}
}
