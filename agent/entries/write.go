package entries

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/rondel-project/rondel/agent/catalog/check"
	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/internal/fault"
	"github.com/rondel-project/rondel/agent/internal/option"
	"github.com/rondel-project/rondel/agent/mesh/rpc"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/api"
)

const (
	writeTimeout = 15 * time.Second
	applyTimeout = 2 * time.Second // for this agent to apply a change that the cluster has accepted
)

// Write changes entries, all of them or none. It returns when this agent has applied them.
// With dry it only says what would change.
func (e *Entries) Write(ctx context.Context, wanted []api.ConfigWrite, dry bool) (out api.ConfigResult, err error) {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	wanted = slices.Clone(wanted)
	given := map[[2]string]bool{}
	for i := range wanted {
		w := &wanted[i]
		key := [2]string{w.Kind, w.Name}
		if given[key] {
			return out, fault.New(fault.ErrInvalid, fmt.Errorf("%s %s is given twice", w.Kind, w.Name))
		}
		given[key] = true
		if w.Delete {
			continue
		}
		checked, err := config.CheckEntry(config.Entry{Kind: w.Kind, Name: w.Name, Options: w.Options})
		if err != nil {
			return out, fault.New(fault.ErrInvalid, errors.New(strings.ReplaceAll(err.Error(), "\n", "; ")))
		}
		if bytes.Contains(checked.Options, []byte(strconv.Quote(option.Hidden))) {
			return out, fault.New(fault.ErrInvalid, fmt.Errorf("%s %s has %q in place of a secret: read it again with an operator's token", w.Kind, w.Name, option.Hidden))
		}
		if err := e.checkProtocol(checked); err != nil {
			return out, err
		}
		w.Options = checked.Options
	}
	start := e.Sessions.View().Table.Entries.Changed
	for again := false; ; again = true {
		view := e.Sessions.View()
		now := view.Table.Entries
		list, err := planned(&now, wanted, again)
		if err != nil {
			return out, err
		}
		if len(list) > 0 {
			next := ring.Entries{List: slices.Concat(now.List, list)}
			checked, _ := readable(&next)
			if out, err = e.ask(ctx, checked, orphans(&now, &next, e.Config.Get())); err != nil {
				return out, err
			}
		}
		if !dry && len(list) > 0 {
			err = e.Cluster.PutEntries(ctx, now.Changed, list)
		}
		switch {
		case err == nil:
			return e.complete(ctx, out, wanted, start, dry), nil
		case !errors.Is(err, ring.ErrStale):
			return out, err
		}
		// Another operator was faster, or the command was repeated after it had been executed:
		// check against the newer table.
		for ; view.Table.Entries.Changed == now.Changed; view = e.Sessions.View() {
			select {
			case <-ctx.Done():
				return out, &api.Error{StatusCode: http.StatusServiceUnavailable, Code: api.CodeUnavailable, Message: "the cluster's configuration has been changed, and this agent does not know it yet; nothing was written, try again"}
			case <-view.Newer():
			}
		}
	}
}

// planned returns the new versions that the changes need: none where an entry is already as wanted.
func planned(now *ring.Entries, wanted []api.ConfigWrite, again bool) (list []ring.Entry, err error) {
	for _, w := range wanted {
		was, exists := now.Find(w.Kind, w.Name)
		version := uint64(0)
		if exists {
			version = uint64(was.Version)
		}
		switch {
		case exists && !w.Delete && was.Options == string(w.Options), !exists && w.Delete && again:
			continue
		case w.Version != nil && *w.Version != version:
			return nil, &api.Error{StatusCode: http.StatusPreconditionFailed, Code: api.CodeVersionMismatch, Message: fmt.Sprintf("%s %s is at version %d, not %d: read it again; nothing was written", w.Kind, w.Name, version, *w.Version)}
		case !exists && w.Delete:
			return nil, fault.New(fault.ErrNotFound, fmt.Errorf("there is no entry %s %s; `rondel config list` shows all", w.Kind, w.Name))
		}
		next := ring.Entry{Kind: w.Kind, Name: w.Name}
		if !w.Delete {
			next.Options = string(w.Options)
		}
		list = append(list, next)
	}
	return list, nil
}

// complete adds the entries as they are now to the result of a write. start is when entries had last
// been changed before the write.
func (e *Entries) complete(ctx context.Context, out api.ConfigResult, wanted []api.ConfigWrite, start ring.Epoch, dry bool) api.ConfigResult {
	now := e.Sessions.View().Table.Entries
	for _, w := range wanted {
		if x, ok := now.Find(w.Kind, w.Name); ok && !dry {
			entry := apiEntry(x)
			entry.Unchanged = x.Version <= start
			out.Entries = append(out.Entries, entry)
		}
	}
	if !dry {
		ctx, cancel := context.WithTimeout(ctx, applyTimeout)
		defer cancel()
		e.await(ctx, now.Changed)
		if len(out.Changes) > 0 {
			e.log.Info("an operator has changed the cluster's configuration", "changes", len(out.Changes))
		}
	}
	return out
}

// Check implements httpapi.Config.
func (e *Entries) Check(ctx context.Context, list []ring.Entry, force bool) error {
	next, problems := readable(&ring.Entries{List: list})
	if len(problems) > 0 {
		return fault.New(fault.ErrInvalid, errors.New("nothing was restored: "+strings.ReplaceAll(problems.Error(), "\n", "; ")))
	}
	if err := e.checkProtocol(next...); err != nil {
		return err
	}
	if force {
		return nil
	}
	if _, err := e.ask(ctx, next, nil); err != nil {
		return fmt.Errorf("%w; or restore the snapshot all the same, with -force (in the API: ?force)", err)
	}
	return nil
}

// ask has all members check the next entries. It returns an error if one of them refuses or does
// not respond, or if there are problems already.
func (e *Entries) ask(ctx context.Context, list []config.Entry, problems []string) (out api.ConfigResult, err error) {
	replies := rpc.AskAll[verdict](ctx, e.Transport, e.Members.Targets(), rpc.CheckEntries, list)
	replies = append(replies, rpc.Reply[verdict]{Member: e.Config.Get().Node.Name, Value: e.preview(ctx, list)})
	slices.SortFunc(replies, func(a, b rpc.Reply[verdict]) int { return cmp.Compare(a.Member, b.Member) })

	all := summary{problems: textsByMember{}, warnings: textsByMember{}, nodes: map[change][]string{}, checks: map[string]check.Trial{}}
	for _, text := range problems {
		all.problems.add(text, "")
	}
	present := e.Members.Targets()
	for _, r := range replies {
		all.add(r, present)
	}
	all.addChecks()
	if len(all.problems) > 0 {
		return out, fault.New(fault.ErrConflict, errors.New("nothing was written: "+strings.Join(all.problems.list(len(replies)), "; ")))
	}
	out.Warnings = all.warnings.list(len(replies))
	for c, nodes := range all.nodes {
		out.Changes = append(out.Changes, api.ConfigChange{Option: c.Option, Before: c.Before, After: c.After, Nodes: nodes})
	}
	slices.SortFunc(out.Changes, func(a, b api.ConfigChange) int {
		return cmp.Or(cmp.Compare(a.Option, b.Option), slices.Compare(a.Nodes, b.Nodes))
	})
	return out, nil
}

// summary is what all members together say of entries that are not in force yet.
type summary struct {
	problems, warnings textsByMember
	nodes              map[change][]string    // that the change concerns
	checks             map[string]check.Trial // by service
}

// add adds the reply of one member. If it has failed, it matters whether the member is still present.
func (s *summary) add(r rpc.Reply[verdict], present []rpc.Target) {
	if r.Err != nil {
		isPresent := slices.ContainsFunc(present, func(t rpc.Target) bool { return t.Name == r.Member })
		if isPresent && !errors.Is(r.Err, syscall.ECONNREFUSED) { // its process runs
			s.problems.add("runs, but has not checked the change in time: try again when it is less busy, or stop it, and it applies the change when it is back", r.Member)
		} else {
			s.warnings.add("does not respond; it applies the change when it is back", r.Member)
		}
		return
	}
	for _, text := range r.Value.Problems {
		s.problems.add(text, r.Member)
	}
	for _, text := range r.Value.Warnings {
		s.warnings.add(text, r.Member)
	}
	for _, c := range r.Value.Changes {
		s.nodes[c] = append(s.nodes[c], r.Member)
	}
	for service, trial := range r.Value.Checks {
		all := s.checks[service]
		all.Healthy += trial.Healthy
		for _, f := range trial.Failed {
			all.Failed = append(all.Failed, r.Member+": "+f)
		}
		s.checks[service] = all
	}
}

// addChecks adds a problem for each service that would have no healthy instance any more, and a
// warning for each that would have fewer.
func (s *summary) addChecks() {
	for service, trial := range s.checks {
		switch text := strings.Join(trial.Failed, "; "); {
		case len(trial.Failed) == 0:
		case len(trial.Failed) == trial.Healthy:
			s.problems.add(fmt.Sprintf("service %s: none of its instances would get requests any more: correct the entry, or the applications first (%s)", service, text), "")
		default:
			s.warnings.add(fmt.Sprintf("service %s: %d of %d instances get no more requests (%s)", service, len(trial.Failed), trial.Healthy, text), "")
		}
	}
}

// orphans returns a problem for each route to a service whose entry would be deleted.
func orphans(now, next *ring.Entries, cfg *config.Runtime) (list []string) {
	routes := route.ByService(cfg.Routes)
	for _, x := range now.Present() {
		if x.Kind != config.KindService {
			continue
		}
		if _, stays := next.Find(x.Kind, x.Name); stays {
			continue
		}
		for _, r := range routes[x.Name] {
			_, entry := now.Find(config.KindRoute, r.Name)
			_, stays := next.Find(config.KindRoute, r.Name)
			if stays || !entry {
				list = append(list, fmt.Sprintf("route %s sends requests to service %s: delete the route first; to return to the defaults, write the service without options, as in service %[2]q {}", r.Name, x.Name))
			}
		}
	}
	return list
}

// textsByMember are problems or warnings with the members that report them.
type textsByMember map[string][]string

func (s textsByMember) add(text, member string) { s[text] = append(s[text], member) }

// list returns the texts, with the members where not all of them report it.
func (s textsByMember) list(members int) []string {
	out := []string{}
	for text, by := range s {
		if by[0] != "" && len(by) < members {
			text = strings.Join(by, ", ") + ": " + text
		}
		out = append(out, text)
	}
	slices.Sort(out)
	return out
}

// Entries returns the entries in force, sorted; kind "" means all.
func (e *Entries) Entries(kind string) []api.ConfigEntry {
	out := []api.ConfigEntry{}
	for _, x := range e.Sessions.View().Table.Entries.Present() {
		if kind == "" || x.Kind == kind {
			out = append(out, apiEntry(x))
		}
	}
	slices.SortFunc(out, func(a, b api.ConfigEntry) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name))
	})
	return out
}

// Versions returns the last versions of an entry, the newest first.
func (e *Entries) Versions(kind, name string) []api.ConfigEntry {
	out := []api.ConfigEntry{}
	for _, x := range slices.Backward(e.Sessions.View().Table.Entries.List) {
		if x.Kind == kind && x.Name == name {
			out = append(out, apiEntry(x))
		}
	}
	return out
}

func apiEntry(x ring.Entry) api.ConfigEntry {
	out := api.ConfigEntry{Kind: x.Kind, Name: x.Name, Version: uint64(x.Version), Written: time.Unix(x.Written, 0).UTC(), Deleted: x.Options == ""}
	switch {
	case out.Deleted:
	case json.Valid([]byte(x.Options)):
		out.Options = []byte(x.Options)
	default: // shown as a text, so that it can be replaced
		out.Options, _ = json.Marshal(x.Options) // never fails
	}
	return out
}
