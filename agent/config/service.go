package config

import (
	"net/netip"
	"reflect"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/catalog"
	"github.com/rondel-project/rondel/agent/internal/option"
	"github.com/rondel-project/rondel/api"
)

// service is a block "service": an instance that this agent registers when it
// starts. Its options are those of the HTTP API, and one more.
type service struct {
	api.ServiceRegistration
	DefaultCheck bool `opt:"default_check" default:"true"`
}

// registration returns the instance that the block defines.
func (s service) registration(l *loader) api.ServiceRegistration {
	if s.Name == "" {
		s.Name = s.ID
	}
	if !s.DefaultCheck && s.Checks == nil {
		s.Checks = []api.ServiceCheck{}
	}
	s.Checks = slices.Clone(s.Checks) // another configuration may have the same
	return catalog.Normalize(s.ServiceRegistration, "service."+s.ID, l.fail)
}

// onlyWritten returns the registration without defaults: with the options that its block
// sets, and no others.
func (l *loader) onlyWritten(s service) api.ServiceRegistration {
	r := s.ServiceRegistration
	v := reflect.ValueOf(&r).Elem()
	for _, f := range option.Fields(v.Type()) {
		if at := "service." + s.ID + "." + f.Name; f.Kind == option.Attribute && !l.isSet(at) {
			f.In(v).SetZero()
		}
	}
	if !s.DefaultCheck && r.Checks == nil {
		r.Checks = []api.ServiceCheck{}
	}
	return r
}

// checkAddresses warns of instances that other members may not be able to reach.
func checkAddresses(l *loader, services []api.ServiceRegistration, host Host) {
	for _, s := range services {
		addr, err := netip.ParseAddr(s.Address)
		if err != nil || addr.IsUnspecified() || host.has(addr.Unmap()) && !addr.IsLinkLocalUnicast() {
			continue
		}
		rule := "must be reachable from the machines of all agents, and is not an address of this machine, which has " + listAddresses(host.Addresses)
		if addr.IsLinkLocalUnicast() {
			rule = "must be reachable from the machines of all agents, which a link-local address is not"
		}
		l.warn("service."+s.ID+".address", s.Address, rule)
	}
}

// ParseServices reads a file that holds service blocks and nothing else. It returns what
// they say, without defaults. The error is of type Problems.
func ParseServices(name string, text []byte) ([]api.ServiceRegistration, error) {
	l := newLoader(Host{})
	l.decode(name, text)
	for _, path := range sortedKeys(l.origins) {
		if !strings.HasPrefix(path, "service.") {
			l.fail(path, nil, "is not allowed here: only service blocks are")
		}
	}
	var out []api.ServiceRegistration
	for _, s := range l.file.Services {
		complete := s.registration(l)
		r := l.onlyWritten(s)
		r.Name = complete.Name
		if r.Checks != nil {
			r.Checks = complete.Checks
		}
		out = append(out, r)
	}
	if problems := l.allProblems(); len(problems) > 0 {
		return nil, problems
	}
	if len(out) == 0 {
		return nil, Problems{{Origin: Origin{Source: name}, Rule: "contains no service block"}}
	}
	return out, nil
}
