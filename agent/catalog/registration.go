package catalog

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/rondel-project/rondel/agent/catalog/check"
	"github.com/rondel-project/rondel/agent/internal/endpoint"
	"github.com/rondel-project/rondel/agent/internal/fault"
	"github.com/rondel-project/rondel/agent/internal/option"
	"github.com/rondel-project/rondel/api"
)

// Limits of a registration.
const (
	MaxWeight  = 65535
	maxNameLen = 63
	maxIDLen   = 128
	maxTags    = 64
	maxTagLen  = 255
	maxChecks  = 32

	maxConnections = 1_000_000
	maxSlowStart   = time.Hour
)

// ErrInvalid is in each error about an invalid registration.
var ErrInvalid = fault.New(fault.ErrInvalid, errors.New("invalid registration"))

// Complete sets the defaults of a registration and checks it. The error lists every
// problem.
func Complete(r api.ServiceRegistration) (api.ServiceRegistration, error) {
	r.Tags, r.Checks = slices.Clone(r.Tags), slices.Clone(r.Checks)
	option.SetDefaults(reflect.ValueOf(&r).Elem())
	for i := range r.Checks {
		option.SetDefaults(reflect.ValueOf(&r.Checks[i]).Elem())
	}
	var faults []string
	r = Normalize(r, "", func(name string, value any, rule string) {
		if value != nil {
			name += " = " + option.Text(value)
		}
		faults = append(faults, name+": "+rule)
	})
	if len(faults) > 0 {
		return r, fmt.Errorf("%w: %s", ErrInvalid, strings.Join(faults, "; "))
	}
	return r, nil
}

// Normalize derives options that are not set from the others and reports every
// rule that the registration breaks. Defaults must be in place. Path is where
// the registration was written, such as service.shop.
func Normalize(r api.ServiceRegistration, path string, report option.Report) api.ServiceRegistration {
	at := func(name string) string { return option.Join(path, name) }
	if r.ID == "" {
		r.ID = r.DefaultID()
	}
	if r.Checks == nil && (isSocket(r.Socket) || r.Socket == "" && r.Port > 0 && r.Port <= math.MaxUint16) {
		r.Checks = []api.ServiceCheck{option.New[api.ServiceCheck]()}
		r.Checks[0].TCP = cmp.Or(r.Socket, fmt.Sprintf(":%d", r.Port))
	}
	option.Check(reflect.ValueOf(r), path, func(name string, value any, rule string) {
		switch {
		case name == at("port") && r.Socket != "":
			return
		case name == at("port") && r.Port == 0:
			value, rule = nil, "is missing"
		case name == at("protocol") && r.Protocol == "grpc":
			rule += `; gRPC needs "h2c", or "h2" if the instance uses TLS`
		}
		report(name, value, rule)
	})
	if len(r.ID) > maxIDLen || !option.IsName(strings.ReplaceAll(r.ID, ":", "-")) {
		report(at("id"), r.ID, fmt.Sprintf("must be 1 to %d letters, digits, dots, hyphens, underscores or colons", maxIDLen))
	}
	if len(r.Name) > maxNameLen || !option.IsName(r.Name) {
		report(at("name"), r.Name, fmt.Sprintf("must be 1 to %d letters, digits, dots, hyphens or underscores", maxNameLen))
	}
	switch {
	case r.Socket != "" && (r.Address != "" || r.Port != 0):
		report(at("socket"), r.Socket, "replaces address and port: set one or the other")
	case r.Socket != "" && !isSocket(r.Socket):
		report(at("socket"), r.Socket, fmt.Sprintf(`must be an absolute path of at most %d bytes, as in "/run/shop.sock"`, endpoint.MaxPath))
	case r.Address == "" || isHost(r.Address):
	case option.IsAddress(r.Address):
		report(at("address"), r.Address, "must be one address, not a wildcard")
	default:
		report(at("address"), r.Address, "must be an IP address or a host name, without a port")
	}
	if r.SendProxy != "" && (r.Protocol == H2 || r.Protocol == H2C) {
		report(at("send_proxy"), r.SendProxy, `needs protocol = "http1" or "https": a connection of `+r.Protocol+" carries many clients")
	}
	if r.SendProxy != "" && r.Protocol == FastCGI {
		report(at("send_proxy"), r.SendProxy, `needs protocol = "http1" or "https": FastCGI has the client's address in REMOTE_ADDR`)
	}
	if len(r.Tags) > maxTags {
		report(at("tags"), len(r.Tags), fmt.Sprintf("must be %d at most", maxTags))
	}
	for _, t := range r.Tags {
		if t == "" || len(t) > maxTagLen || strings.ContainsFunc(t, func(c rune) bool { return c < ' ' || c == 0x7f }) {
			report(at("tags"), t, fmt.Sprintf("must have 1 to %d characters and no control characters", maxTagLen))
		}
	}
	if len(r.Checks) > maxChecks {
		report(at("check"), len(r.Checks), fmt.Sprintf("must be %d at most", maxChecks))
	}
	for i, c := range r.Checks {
		r.Checks[i] = check.Normalize(c, fmt.Sprintf("%s[%d]", at("check"), i+1), report)
	}
	return r
}

// isSocket reports whether s can be the path of a unix socket.
func isSocket(s string) bool {
	return endpoint.IsSocket(s) && len(s) <= endpoint.MaxPath && !strings.ContainsFunc(s, unicode.IsControl)
}

// isHost reports whether s is a host name or an address other than a wildcard.
func isHost(s string) bool {
	if a, err := netip.ParseAddr(s); err == nil {
		return !a.IsUnspecified()
	}
	return option.IsHost(s)
}

// completeAll completes and checks a list of registrations.
func completeAll(registrations []api.ServiceRegistration) ([]api.ServiceRegistration, error) {
	var errs []error
	var out []api.ServiceRegistration
	seen := map[string]bool{}
	for _, r := range registrations {
		complete, err := Complete(r)
		if err == nil && seen[complete.ID] {
			err = fmt.Errorf("%w: id = %q is given twice", ErrInvalid, complete.ID)
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("service %q: %w", r.Name, err))
		}
		seen[complete.ID] = true
		out = append(out, complete)
	}
	return out, errors.Join(errs...)
}
