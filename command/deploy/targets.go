package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/command/term"
)

// target is an instance to be switched.
type target struct {
	agent api.Agent
	node  string // "": that of the agent
	id    string
}

func (t target) String() string {
	if t.node == "" {
		return t.id
	}
	return t.id + " on " + t.node
}

// candidate is an instance that an operand may mean.
type candidate struct{ id, service string }

// find returns the instances that the command is about: one for each machine.
func (c *Command) find(ctx context.Context, client *api.Client, name string) ([]target, error) {
	if c.all {
		return c.findAll(ctx, client, name)
	}
	all, err := client.Agent().Services(ctx)
	if err != nil {
		return nil, err
	}
	var here []candidate
	var ids []string
	for _, s := range all {
		here, ids = append(here, candidate{s.ID, s.Name}), append(ids, s.ID)
	}
	id, err := choose(here, name, "here")
	if id == "" && err == nil {
		err = fmt.Errorf("this agent has no instance of %q to replace (it has %s): add the first one to the configuration, or with `rondel services register`", name, cmp.Or(strings.Join(ids, ", "), "none"))
	}
	return []target{{client.Agent(), "", id}}, err
}

func (c *Command) findAll(ctx context.Context, client *api.Client, name string) (targets []target, err error) {
	members, err := client.Agent().Members(ctx)
	if err != nil {
		return nil, err
	}
	services, _, err := client.Catalog().Services(ctx, api.Wait{})
	if err != nil {
		return nil, err
	}
	at := map[string][]candidate{}
	for _, s := range services {
		for _, i := range s.Instances {
			id, _, _ := strings.Cut(i.ID, "@") // the addresses of a host name are deployed together
			if one := (candidate{id, i.Name}); !slices.Contains(at[i.Member], one) {
				at[i.Member] = append(at[i.Member], one)
			}
		}
	}
	var unlisted []string
	for _, m := range members {
		switch id, err := choose(at[m.Name], name, "on "+m.Name); {
		case err != nil:
			return nil, err
		case m.Status == "failed":
			c.say("Warning: %s does not respond, and is left out.", m.Name)
			c.absent = append(c.absent, m.Name)
		case m.Status != "alive":
		case id != "":
			targets = append(targets, target{client.Agent(), m.Name, id})
		default:
			unlisted = append(unlisted, m.Name)
		}
	}
	for _, node := range unlisted { // the catalog lacks the instances of an agent that does not serve
		if i := slices.IndexFunc(targets, func(t target) bool { return mayHave(ctx, client.Agent(), node, t.id) }); i >= 0 {
			targets = append(targets, target{client.Agent(), node, targets[i].id})
		}
	}
	if len(targets) == 0 {
		return nil, fmt.Errorf("no member has an instance of %q; `rondel services list` shows those that there are", name)
	}
	return targets, nil
}

// mayHave reports whether a member has an instance, or cannot say.
func mayHave(ctx context.Context, agent api.Agent, node, id string) bool {
	_, err := agent.Deployments(ctx, node, id)
	return !api.HasCode(err, api.CodeNotFound)
}

// choose returns the id of one machine's instance: that with the name as its id, or the only one of a service.
func choose(all []candidate, name, where string) (id string, err error) {
	var matches []string
	for _, c := range all {
		if c.id == name {
			return c.id, nil
		}
		if c.service == name {
			id, matches = c.id, append(matches, c.id)
		}
	}
	if len(matches) > 1 {
		return "", fmt.Errorf("%s has several instances %s: name one of %s", name, where, strings.Join(matches, ", "))
	}
	return id, nil
}

// lastDeployed returns the targets that run the version which was deployed last. The others were not reached
// by that deployment, or have been switched back already.
func lastDeployed(ctx context.Context, targets []target) ([]target, error) {
	var newest api.PastDeployment
	last := map[string]api.PastDeployment{}
	for _, t := range targets {
		list, err := t.agent.Deployments(ctx, t.node, t.id)
		if err != nil {
			return nil, err
		}
		if len(list) > 0 {
			last[t.node] = list[len(list)-1]
		}
		if last[t.node].Time.After(newest.Time) {
			newest = last[t.node]
		}
	}
	targets = slices.DeleteFunc(targets, func(t target) bool {
		d, ok := last[t.node]
		return !ok || d.RolledBack || withoutHost(d.To) != withoutHost(newest.To)
	})
	if len(targets) == 0 {
		return nil, errors.New("there is nothing to roll back: no machine runs the version that was deployed last; -history lists the deployments")
	}
	return targets, nil
}

// withoutHost returns the port of an address, or its socket.
func withoutHost(addr string) string {
	if _, port, err := net.SplitHostPort(addr); err == nil {
		return port
	}
	return addr
}

// list shows the earlier deployments.
func (c *Command) list(ctx context.Context, targets []target) error {
	table := term.NewTable("Instance", "Time", "From", "To", "Note")
	for _, t := range targets {
		list, err := t.agent.Deployments(ctx, t.node, t.id)
		if err != nil {
			return err
		}
		for _, d := range list {
			note := ""
			if d.RolledBack {
				note = "rolled back"
			}
			table.Row(t.String(), d.Time.Local().Format(time.DateTime), d.From, d.To, note)
		}
	}
	return table.Write(c.Out)
}
