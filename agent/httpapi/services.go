package httpapi

import (
	"cmp"
	"math"
	"reflect"
	"slices"
	"strconv"

	"github.com/rondel-project/rondel/agent/auth/token"
	"github.com/rondel-project/rondel/agent/httpapi/jsontext"
	"github.com/rondel-project/rondel/agent/internal/option"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/api"
)

// agentServices serves the instances beside this agent.
type agentServices struct{ *Server }

func (s agentServices) list(r *request) (any, error) {
	out := list(slices.Clone(s.o.Services.Services()))
	slices.SortFunc(out, func(a, b api.Service) int { return member.CompareNames(a.ID, b.ID) })
	isOperator := s.authorize(r, token.Operator) == nil
	for i := range out {
		out[i].Tags, out[i].Checks = list(out[i].Tags), list(slices.Clone(out[i].Checks))
		for j := range out[i].Checks {
			if !isOperator {
				option.HideSecrets(reflect.ValueOf(&out[i].Checks[j].ServiceCheck).Elem())
			}
		}
	}
	return out, nil
}

func (s agentServices) register(r *request) (any, error) {
	text, err := r.readJSON()
	if err != nil {
		return nil, err
	}
	reg, err := readRegistration(text)
	if err != nil {
		return nil, err
	}
	return s.o.Services.Register(reg)
}

func readRegistration(text []byte) (reg api.ServiceRegistration, err error) {
	if text == nil {
		return reg, badRequest("the body is empty; want a JSON object with at least Name and Port")
	}
	err = jsontext.ReadObject(text, "service", jsontext.FieldsOf(&reg,
		jsontext.Field{Name: "Tags", Into: jsontext.Array(func(b []byte) error {
			var tag string
			err := jsontext.ReadString(b, &tag)
			reg.Tags = append(reg.Tags, tag)
			return err
		})},
		jsontext.Field{Name: "Checks", Into: func(b []byte) error {
			reg.Checks = []api.ServiceCheck{} // an empty list is not the default
			return jsontext.Array(func(b []byte) error {
				check, err := readCheck(b)
				reg.Checks = append(reg.Checks, check)
				return err
			})(b)
		}},
	)...)
	if err != nil {
		return reg, err
	}
	if err := checkName("service name (Name)", reg.Name); err != nil {
		return reg, err
	}
	if reg.ID != "" {
		if err := checkName("instance id (ID)", reg.ID); err != nil {
			return reg, err
		}
	}
	if reg.Socket == "" && (reg.Port < 1 || reg.Port > 65535) {
		return reg, badRequest("service: Port: %d is not between 1 and 65535", reg.Port)
	}
	if reg.Weight != nil && (*reg.Weight < 0 || *reg.Weight > 65535) {
		return reg, badRequest("service: Weight: %d is not between 0 and 65535", *reg.Weight)
	}
	return reg, nil
}

func readCheck(text []byte) (c api.ServiceCheck, err error) {
	err = jsontext.ReadObject(text, "check", jsontext.FieldsOf(&c)...)
	if err != nil {
		return c, err
	}
	kinds := 0
	for _, set := range []bool{c.HTTP != "", c.TCP != "", c.TTL != 0} {
		if set {
			kinds++
		}
	}
	if kinds != 1 {
		return c, badRequest("a check has exactly one of HTTP, TCP and TTL, this one has %d", kinds)
	}
	if c.TTL != 0 && (c.Interval != 0 || c.Timeout != 0) {
		return c, badRequest("a TTL check waits for heart-beats: it has no Interval and no Timeout")
	}
	return c, nil
}

func (s agentServices) deregister(r *request) (any, error) {
	return nil, s.o.Services.Deregister(r.names[0])
}

func (s agentServices) deploy(r *request) (any, error) {
	var d api.Deployment
	dry, err := r.flag("dry")
	if err = cmp.Or(err, r.readObject("deployment", jsontext.FieldsOf(&d)...)); err != nil {
		return nil, err
	}
	node := r.query.Get("node")
	if node != "" && node != s.o.Node { // an application's token must not redirect the users of other machines
		if err := s.authorize(r, token.Operator); err != nil {
			return nil, err
		}
	}
	return s.o.Services.DeployAt(r.Context(), node, r.names[0], d, dry)
}

func (s agentServices) deployments(r *request) (any, error) {
	return s.o.Services.DeploymentsAt(r.Context(), r.query.Get("node"), r.names[0])
}

func (s agentServices) traffic(r *request) (any, error) {
	return s.o.Services.TrafficAt(r.Context(), r.query.Get("node"), r.names[0])
}

func (s agentServices) maintenance(r *request) (any, error) {
	if !r.query.Has("enable") {
		return nil, badRequest("?enable=true or ?enable=false is missing")
	}
	enable, err := r.flag("enable")
	if err != nil {
		return nil, err
	}
	drain, err := r.flag("drain")
	if err != nil {
		return nil, err
	}
	m := Maintenance{Enable: enable, Drain: drain, Reason: r.query.Get("reason")}
	if text := r.query.Get("deadline"); text != "" {
		d, err := api.ParseDuration(text)
		if err != nil || d == 0 || !enable || !drain {
			return nil, badRequest("?deadline=%s: want a positive time with a unit, like 10m, and with it enable=true and drain=true", text)
		}
		m.Deadline = d.Std()
	}
	if node := r.query.Get("node"); node != "" {
		return nil, s.o.Services.SetMaintenanceAt(r.Context(), node, r.names[0], m)
	}
	return nil, s.o.Services.SetMaintenance(r.names[0], m)
}

func (s agentServices) weight(r *request) (any, error) {
	weight := -1
	if err := r.readObject("weight", jsontext.Field{Name: "Weight", Into: &weight}); err != nil {
		return nil, err
	}
	if weight < 0 || weight > 65535 {
		return nil, badRequest(`want {"Weight": N} with a whole number from 0, which means no new clients, to 65535`)
	}
	if node := r.query.Get("node"); node != "" {
		return nil, s.o.Services.SetWeightAt(r.Context(), node, r.names[0], weight)
	}
	return nil, s.o.Services.SetWeight(r.names[0], weight)
}

func (s agentServices) load(r *request) (any, error) {
	load := -1.0
	if err := r.readObject("load", jsontext.Field{Name: "Load", Into: &load}); err != nil {
		return nil, err
	}
	if load < 0 {
		return nil, badRequest(`want {"Load": N}, where 0 is idle and 1 is full`)
	}
	return nil, s.o.Services.SetLoad(r.names[0], load)
}

// report returns the endpoint that sets a TTL check to a status.
func (s agentServices) report(status string) handler {
	return func(r *request) (any, error) {
		b := HeartBeat{Status: status, Note: r.query.Get("note")}
		if r.query.Has("load") {
			load, err := strconv.ParseFloat(r.query.Get("load"), 64)
			if err != nil || !(load >= 0) || math.IsInf(load, 0) {
				return nil, badRequest("?load=%q: want a number, where 0 is idle and 1 is full", r.query.Get("load"))
			}
			b.Load = &load
		}
		return nil, s.o.Checks.Report(r.names[0], b)
	}
}
