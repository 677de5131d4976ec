package httpapi

import (
	"net/http"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/api"
)

// members returns the members sorted by name.
func (s *Server) members() []api.Member {
	out := list(slices.Clone(s.o.Members.Members()))
	slices.SortFunc(out, func(a, b api.Member) int { return member.CompareNames(a.Name, b.Name) })
	for i := range out {
		if out[i].Tags == nil {
			out[i].Tags = map[string]string{}
		}
	}
	return out
}

func (s *Server) agentJoin(r *request) (any, error) {
	if err := checkName("address", r.names[0]); err != nil {
		return nil, err
	}
	return nil, s.o.Members.Join(r.Context(), r.names[0])
}

func (s *Server) agentLeave(r *request) (any, error) {
	force, err := r.flag("force")
	if err != nil {
		return nil, err
	}
	return nil, s.o.Process.Leave(r.Context(), force)
}

func (s *Server) agentForceLeave(r *request) (any, error) {
	prune, err := r.flag("prune")
	if err != nil {
		return nil, err
	}
	return nil, s.o.Members.ForceLeave(r.Context(), r.names[0], prune)
}

func (s *Server) agentReload(r *request) (any, error) {
	out, err := s.o.Process.Reload(r.Context())
	out.Changed, out.NeedsRestart, out.Warnings = list(out.Changed), list(out.NeedsRestart), list(out.Warnings)
	return out, err
}

func (s *Server) agentDrain(r *request) (any, error) {
	if !r.query.Has("enable") {
		return nil, badRequest("?enable=true or ?enable=false is missing")
	}
	enable, err := r.flag("enable")
	if err != nil {
		return nil, err
	}
	node := r.query.Get("node")
	if r.query.Has("node") && node == "" {
		return nil, badRequest("?node= is empty: name a member, or leave it out for this agent")
	}
	return s.o.Moves.Drain(r.Context(), node, enable)
}

func (s *Server) healthAgent(r *request) (any, error) {
	serving, err := r.flag("serving")
	if err != nil {
		return nil, err
	}
	var found, warnings, errs []string
	moving := 0
	if serving {
		found = s.o.Process.Unserving()
	} else {
		v := s.o.Process.RestartVerdict()
		found, warnings, errs, moving = v.Reasons(), v.Warnings(), v.Errors(), s.o.Ring.Table().Moving()
	}
	warnings = append(warnings, s.o.Process.Warnings()...)
	if len(found) > 0 {
		if problem := s.o.Doctor.AddressProblem(); problem != "" { // the cause comes before its effects
			found = append([]string{problem}, found...)
		}
		for _, e := range errs { // they forbid no restart, so they come last
			found = append(found, "users get errors: "+e)
		}
		e := failure(http.StatusServiceUnavailable, api.CodeUnhealthy, "%s", strings.Join(found, "; "))
		if len(warnings) > 0 {
			e.HealthWarnings = &api.HealthWarnings{Warnings: warnings, UsersGetErrors: len(errs) > 0}
		}
		return nil, e
	}
	return api.AgentHealth{Healthy: true, Reasons: []string{}, UsersGetErrors: len(errs) > 0, Warnings: warnings, Moving: moving}, nil
}
