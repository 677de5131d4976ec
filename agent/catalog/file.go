package catalog

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/rondel-project/rondel/agent/catalog/check"
	"github.com/rondel-project/rondel/agent/internal/wholefile"
	"github.com/rondel-project/rondel/api"
)

const (
	fileName   = "services.json"
	fileFormat = 1
)

// ErrBrokenFile means that the file of registrations is damaged.
var ErrBrokenFile = errors.New("the file of registered services is damaged")

// document is the content of the file: registrations by API, and the maintenance,
// drains and weights that operators set for any instance.
type document struct {
	Format      int
	Services    []api.ServiceRegistration
	Maintenance map[string]string         `json:",omitempty"` // id to reason
	Draining    []string                  `json:",omitempty"`
	Drains      map[string]Drain          `json:",omitempty"` // reason and deadline of Draining
	Weights     map[string]weightOverride `json:",omitempty"`
}

// docOf returns the document of these instances, with n in place of id.
func docOf(own map[string]*localInstance, id string, n *localInstance) document {
	doc := document{Format: fileFormat, Services: []api.ServiceRegistration{}, Maintenance: map[string]string{}, Drains: map[string]Drain{}, Weights: map[string]weightOverride{}}
	add := func(id string, o *localInstance) {
		if !o.configured && o.isRegistration() {
			doc.Services = append(doc.Services, o.given)
		}
		if o.inMaintenance {
			doc.Maintenance[id] = o.reason
		}
		if o.drain != nil {
			doc.Draining = append(doc.Draining, id)
			if *o.drain != (Drain{}) {
				doc.Drains[id] = *o.drain
			}
		}
		if o.override != nil {
			doc.Weights[id] = *o.override
		}
	}
	for other, o := range own {
		switch registered, ip := SplitID(other); {
		case other == id, registered == id && n == nil:
		case ip.IsValid() && o.hasSettingsOf(own[registered]): // it inherits them again, unless they have changed by then
		default:
			add(other, o)
		}
	}
	if n != nil {
		add(id, n)
	}
	slices.SortFunc(doc.Services, func(a, b api.ServiceRegistration) int { return strings.Compare(a.ID, b.ID) })
	slices.Sort(doc.Draining)
	return doc
}

// instances is the inverse of docOf. The settings of a configured instance get an empty
// registration until the configuration is applied.
func (d document) instances() map[string]*localInstance {
	own := map[string]*localInstance{}
	at := func(id string) *localInstance {
		if own[id] == nil {
			own[id] = &localInstance{}
		}
		return own[id]
	}
	for _, r := range d.Services {
		o := at(r.ID)
		o.given = r
		o.reg, _ = Complete(r) // parse has checked it
		for range o.reg.Checks {
			o.checks = append(o.checks, CheckState{Health: Critical, Reason: check.NotChecked, Since: time.Now()})
		}
	}
	for id, reason := range d.Maintenance {
		at(id).inMaintenance, at(id).reason = true, check.CutReason(reason)
	}
	for _, id := range d.Draining {
		d := d.Drains[id]
		d.Reason = check.CutReason(d.Reason)
		at(id).drain = &d
	}
	for id, w := range d.Weights {
		w.Weight = min(max(w.Weight, 0), MaxWeight)
		at(id).override = &w
	}
	return own
}

func readFile(dir string) (document, error) {
	if dir == "" {
		return document{}, nil
	}
	path := filepath.Join(dir, fileName)
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return document{}, nil
	}
	if err != nil {
		return document{}, fmt.Errorf("read registered services: %w", err)
	}
	doc, err := parse(b)
	if err != nil {
		return document{}, fmt.Errorf("%s: %w: %w; repair it, or move it away to start without registered services", path, ErrBrokenFile, err)
	}
	return doc, nil
}

func parse(b []byte) (document, error) {
	dec := json.NewDecoder(bytes.NewReader(b))
	dec.DisallowUnknownFields()
	var doc document
	if err := dec.Decode(&doc); err != nil {
		return document{}, err
	}
	if _, err := dec.Token(); !errors.Is(err, io.EOF) {
		return document{}, errors.New("there is more after the JSON document")
	}
	if doc.Format != fileFormat {
		return document{}, fmt.Errorf("format %d, this version supports %d", doc.Format, fileFormat)
	}
	regs, err := completeAll(doc.Services)
	for i, r := range regs {
		doc.Services[i].ID = r.ID
	}
	return doc, err
}

// writeFile replaces the file atomically and syncs it.
func writeFile(dir string, doc document) error {
	if dir == "" {
		return nil
	}
	b, err := json.MarshalIndent(doc, "", "  ")
	if err != nil {
		return fmt.Errorf("store registered services: %w", err)
	}
	if err := wholefile.Write(filepath.Join(dir, fileName), append(b, '\n')); err != nil {
		return fmt.Errorf("store registered services: %w", err)
	}
	return nil
}
