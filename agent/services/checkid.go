package services

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/agent/catalog/check"
	"github.com/rondel-project/rondel/agent/httpapi"
	"github.com/rondel-project/rondel/api"
)

const checkPrefix = "service:"

// checkID names a check: service:INSTANCE, and from the second on service:INSTANCE:N. If another
// instance is called INSTANCE:N, the id is service:INSTANCE~N; no instance has a "~" in its id.
func (s *Services) checkID(instance string, index int) string {
	if index == 0 {
		return checkPrefix + instance
	}
	number := strconv.Itoa(index + 1)
	if _, _, err := s.Registration(instance + ":" + number); err == nil {
		return checkPrefix + instance + "~" + number
	}
	return checkPrefix + instance + ":" + number
}

// Report implements httpapi.Checks. The id is that of a check, or that of an instance,
// which means its first check with a TTL.
func (s *Services) Report(id string, b httpapi.HeartBeat) error {
	instance := strings.TrimPrefix(id, checkPrefix)
	err := s.checks.Beat(instance, 0, check.Status(b.Status), b.Note)
	if i := strings.LastIndexAny(instance, ":~"); errors.Is(err, check.ErrUnknownCheck) && i > 0 {
		number, nerr := strconv.Atoi(instance[i+1:])
		if nerr == nil && number > 0 && s.checks.Beat(instance[:i], number, check.Status(b.Status), b.Note) == nil {
			instance, err = instance[:i], nil
		}
	}
	if err != nil || b.Load == nil {
		return err
	}
	return s.SetLoad(instance, *b.Load)
}

// dropCheckIDs removes the ids from the checks of a registration, because the agent names checks
// itself. It returns a warning for each id that a heartbeat cannot use.
func (s *Services) dropCheckIDs(r *api.ServiceRegistration) (warnings []string) {
	r.Checks = slices.Clone(r.Checks)
	for i, c := range r.Checks {
		if id := s.checkID(r.ID, i); c.ID != "" && c.ID != id {
			warnings = append(warnings, fmt.Sprintf("the ID %q is ignored: that check is called %s", c.ID, id))
		}
		r.Checks[i].ID = ""
	}
	return warnings
}
