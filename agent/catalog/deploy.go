package catalog

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/catalog/check"
	"github.com/rondel-project/rondel/agent/internal/fault"
	"github.com/rondel-project/rondel/agent/internal/wholefile"
	"github.com/rondel-project/rondel/api"
)

// Deployments have their own file, because earlier releases reject unknown fields in that of the
// registrations.
const (
	deployedName   = "deployed.json"
	deployedFormat = 1
)

var errChanged = fault.New(fault.ErrConflict, errors.New("the instance was changed while its new version was checked: deploy again"))

// place is where an instance listens.
type place struct {
	Address string `json:",omitempty"`
	Port    int    `json:",omitempty"`
	Socket  string `json:",omitempty"`
}

func placeOf(r api.ServiceRegistration) place { return place{r.Address, r.Port, r.Socket} }

// deployment overrides the place of an instance for as long as the configuration says Configured.
type deployment struct{ Configured, Deployed place }

type deployedFile struct {
	Format    int
	Instances map[string]deployment
}

// moved returns a registration at another place, with the checks that follow it.
func (l *Local) moved(r api.ServiceRegistration, to place) api.ServiceRegistration {
	next := r
	next.Address, next.Port, next.Socket, next.Checks = to.Address, to.Port, to.Socket, slices.Clone(r.Checks)
	for i, c := range r.Checks {
		next.Checks[i], _ = check.Moved(c, r, next, l.opts.Address)
	}
	return next
}

// PlanDeploy returns the registration of an instance as it is, and as a deployment would make it.
func (l *Local) PlanDeploy(id string, d api.Deployment) (now, next api.ServiceRegistration, err error) {
	if now, _, err = l.Registration(id); err != nil {
		return now, next, err
	}
	if _, ip := SplitID(id); ip.IsValid() {
		return now, next, ErrAddress
	}
	to := place{d.Address, d.Port, d.Socket}
	if d.Rollback {
		if to, err = l.previous(now); err != nil {
			return now, next, err
		}
	} else if d.Socket == "" {
		l.mu.Lock()
		to.Address = cmp.Or(d.Address, now.Address, l.deployed[id].Configured.Address)
		l.mu.Unlock()
	}
	next, err = Complete(l.moved(now, to))
	return now, next, err
}

// Deploy carries out a plan whose checks have just passed, and stores it. The instance keeps its id,
// and so its clients. It is one record, so no member ever sees both versions or none. Found is as for
// SetFound; switched is called before OnInstance.
func (l *Local) Deploy(now, next api.ServiceRegistration, found string, switched func()) error {
	l.writing.Lock()
	defer l.writing.Unlock()
	current, configured, err := l.Registration(now.ID)
	if err != nil || !reflect.DeepEqual(current, now) {
		return errChanged
	}
	if configured {
		err = l.deployConfigured(now, next, found)
	} else {
		err = l.change(now.ID, func(o *localInstance) (*localInstance, error) {
			n := o.proven(next, found)
			n.given = l.moved(o.given, placeOf(next))
			if r, _ := Complete(inherit(n.given, l.defaults)); !slices.Equal(r.Checks, next.Checks) {
				n.given.Checks = slices.Clone(next.Checks) // those of the service name the old port
			}
			return n, nil
		})
	}
	if err != nil {
		return fmt.Errorf("deploy %s: %w", now.ID, err)
	}
	switched()
	l.notify(next, false)
	return nil
}

func (l *Local) deployConfigured(now, next api.ServiceRegistration, found string) error {
	all := maps.Clone(l.deployed)
	all[now.ID] = deployment{cmp.Or(all[now.ID].Configured, placeOf(now)), placeOf(next)}
	if err := writeDeployed(l.opts.Dir, all); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.deployed, l.own[now.ID] = all, l.own[now.ID].proven(next, found)
	l.updateLocked(l.own[now.ID])
	return nil
}

// Overridden returns the address, port and socket that the configuration has for an instance, if it was deployed elsewhere.
func (l *Local) Overridden(id string) (api.ServiceRegistration, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	d, ok := l.deployed[id]
	return api.ServiceRegistration{Address: d.Configured.Address, Port: d.Configured.Port, Socket: d.Configured.Socket}, ok && d.Deployed != d.Configured
}

// proven returns the instance with a registration whose probes pass.
func (o *localInstance) proven(r api.ServiceRegistration, found string) *localInstance {
	n := *o
	n.reg, n.found, n.load, n.checks = r, found, 0, slices.Clone(o.checks)
	for i, c := range r.Checks {
		if c.TTL == 0 {
			n.checks[i] = CheckState{Health: Passing, Since: time.Now()}
		}
	}
	return &n
}

// asDeployedLocked returns configured instances at the places that they were deployed to, and the
// deployments that still apply.
func (l *Local) asDeployedLocked(configured []api.ServiceRegistration) ([]api.ServiceRegistration, map[string]deployment) {
	out, kept := slices.Clone(configured), map[string]deployment{}
	for i, r := range configured {
		if d, ok := l.deployed[r.ID]; ok && d.Configured == placeOf(r) {
			out[i], kept[r.ID] = l.moved(r, d.Deployed), d
		}
	}
	return out, kept
}

// applyDeployments is asDeployedLocked for a configuration that takes effect. The caller holds writing.
func (l *Local) applyDeployments(configured []api.ServiceRegistration) []api.ServiceRegistration {
	l.mu.Lock()
	before := len(l.deployed)
	configured, l.deployed = l.asDeployedLocked(configured)
	l.mu.Unlock()
	if len(l.deployed) < before {
		// A full disk must not fail a start. What stays in the file does not match this configuration.
		_ = writeDeployed(l.opts.Dir, l.deployed)
	}
	return configured
}

func readDeployed(dir string) (map[string]deployment, error) {
	if dir == "" {
		return nil, nil
	}
	path := filepath.Join(dir, deployedName)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var file deployedFile
	if err = cmp.Or(err, json.Unmarshal(text, &file)); err == nil && file.Format != deployedFormat {
		err = fmt.Errorf("format %d, this version supports %d", file.Format, deployedFormat)
	}
	if err != nil {
		return nil, fmt.Errorf("read %s: %w; move it away to start with the ports of the configuration", path, err)
	}
	return file.Instances, nil
}

func writeDeployed(dir string, all map[string]deployment) error {
	if dir == "" {
		return nil
	}
	text, err := json.MarshalIndent(deployedFile{deployedFormat, all}, "", "  ")
	if err != nil {
		return err
	}
	return wholefile.Write(filepath.Join(dir, deployedName), append(text, '\n'))
}
