package services

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/rondel-project/rondel/agent/catalog"
	"github.com/rondel-project/rondel/agent/catalog/check"
	"github.com/rondel-project/rondel/agent/internal/endpoint"
	"github.com/rondel-project/rondel/agent/internal/fault"
	"github.com/rondel-project/rondel/agent/internal/option"
	"github.com/rondel-project/rondel/api"
)

// firstResponseTime is how long a version that has just started may take for a page.
const firstResponseTime = api.Duration(10 * time.Second)

// maxDeploying is how many new versions may be checked at once. Each takes a file descriptor of those
// that are kept free for health checks and the cluster.
const maxDeploying = 32

// Deploy checks the new version of an instance here and, without dryRun, switches to it.
func (s *Services) Deploy(ctx context.Context, id string, d api.Deployment, dryRun bool) (out api.DeployResult, err error) {
	select {
	case s.deploying <- struct{}{}:
		defer func() { <-s.deploying }()
	default:
		return out, fault.New(fault.ErrUnavailable, fmt.Errorf("%d new versions are being checked at this agent, which is the limit; try again", maxDeploying))
	}
	if d.Rollback && (d.Port != 0 || d.Socket != "" || d.Address != "") {
		return out, fault.New(fault.ErrInvalid, errors.New("a rollback returns to the previous address, so it takes no other"))
	}
	now, next, err := s.PlanDeploy(id, d)
	if err != nil {
		return out, err
	}
	located, found := next, s.find(ctx, next)
	located.Address = cmp.Or(next.Address, found)
	out.From, out.To = s.place(now).Addr(), s.place(located).Addr()
	if d.Check != "" && !strings.HasPrefix(d.Check, "/") {
		return out, fault.New(fault.ErrInvalid, fmt.Errorf(`check %q: must be a path, as in "/health"`, d.Check))
	}
	if err := s.mayRegister(ctx, located); err != nil {
		return out, err
	}
	s.resolveNew(ctx, resolveTime, located)
	for _, r := range s.Split(located) {
		if err := s.prove(ctx, r, d.Check); err != nil {
			if _, ip := catalog.SplitID(r.ID); ip.IsValid() {
				err = fmt.Errorf("at %s: %w", ip, err)
			}
			// `rondel deploy` tells this from the other errors of its code by these words.
			return out, fault.New(fault.ErrUnavailable, fmt.Errorf("%s is not healthy: %w", out.To, err))
		}
	}
	out.Warnings = s.deployWarnings(now, next)
	for _, c := range next.Checks {
		out.Rise = max(out.Rise, api.Duration(c.Rise-1)*c.Interval)
	}
	from := out.From
	if endpoint.Same(ctx, from, out.To) {
		out.From = out.To // there is no old version that the operator could stop
	}
	if dryRun || from == out.To {
		return out, nil
	}
	if err := s.Local.Deploy(now, next, found, func() {
		s.checks.SetProven(id, s.target(next), next.Checks)
		s.log.Info("deployed a new version of an instance", "instance", id, "from", from, "to", out.To, "rollback", d.Rollback)
	}); err != nil {
		return out, err
	}
	if err := s.Remember(now, next, api.PastDeployment{From: from, To: out.To, RolledBack: d.Rollback}); err != nil {
		out.Warnings = append(out.Warnings, fmt.Sprintf("after a restart of the agent, -rollback will not know this switch: %v", err))
	}
	return out, nil
}

// find returns where an instance without an address listens, as locate would, or "".
func (s *Services) find(ctx context.Context, r api.ServiceRegistration) string {
	if s.fallback == "" || r.Address != "" || r.Socket != "" {
		return ""
	}
	loopback := catalog.DefaultAddress(s.Address)
	if s.listens(ctx, r, s.fallback) && !s.listens(ctx, r, loopback) {
		return s.fallback
	}
	return loopback
}

// prove says why the new version of an instance is not healthy.
func (s *Services) prove(ctx context.Context, next api.ServiceRegistration, path string) error {
	page := option.New[api.ServiceCheck]()
	page.HTTP, page.Timeout = cmp.Or(path, "/"), firstResponseTime
	connect := api.ServiceCheck{TCP: cmp.Or(next.Socket, strconv.Itoa(next.Port)), Timeout: firstResponseTime}
	requested, target := false, s.asVisited(ctx, next)
	for _, c := range append([]api.ServiceCheck{connect}, next.Checks...) {
		if err := check.Prove(ctx, target, c); err != nil {
			return err
		}
		if _, follows := check.Moved(c, next, next, s.Address); follows && c.HTTP != "" {
			requested, page.Host = true, c.Host
		}
	}
	switch {
	case path != "":
		return check.Prove(ctx, target, page)
	case requested:
		return nil
	}
	// An open port proves little: gunicorn and socket units listen before the application is loaded.
	page.Healthy = "200-499"
	if err := check.Prove(ctx, target, page); err != nil {
		return fmt.Errorf("GET /: %w (-check names another path)", err)
	}
	return nil
}

// asVisited returns the new version of an instance as users would reach it. Their requests show what the
// configuration cannot: the host of a route without one, and TLS that ends at a balancer in front.
func (s *Services) asVisited(ctx context.Context, next api.ServiceRegistration) check.Target {
	t := s.target(next)
	if s.Traffic == nil {
		return t
	}
	id, _ := catalog.SplitID(next.ID)
	if seen, err := s.Traffic(ctx, id); err == nil && seen.Responses != nil && seen.Responses.Host != "" {
		host, https := t.Site.Origin()
		t.Site = fixedSite{cmp.Or(host, seen.Responses.Host), https || seen.Responses.HTTPS}
	}
	return t
}

// deployWarnings returns what may keep requests from a new version although it is healthy.
func (s *Services) deployWarnings(now, next api.ServiceRegistration) (warnings []string) {
	for i, c := range now.Checks {
		if _, follows := check.Moved(c, now, next, s.Address); !follows && c.TTL == 0 {
			warnings = append(warnings, fmt.Sprintf("check %s is of another address, and stays there: it must pass without the old version", s.checkID(now.ID, i)))
		}
	}
	for _, i := range s.Instances() {
		if i.ID == now.ID && (i.Maintenance || i.Draining) {
			warnings = append(warnings, i.ID+" stays in maintenance or drained: see `rondel services list`")
		}
	}
	return warnings
}
