package catalog

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rondel-project/rondel/agent/catalog/check"
	"github.com/rondel-project/rondel/agent/internal/fault"
	"github.com/rondel-project/rondel/agent/internal/option"
	"github.com/rondel-project/rondel/api"
)

// Errors of Local.
var (
	ErrUnknownInstance = fault.New(fault.ErrNotFound, errors.New("no instance of this agent has this id; `rondel services list -local` shows those that there are"))
	ErrConfigured      = fault.New(fault.ErrConflict, errors.New("the instance is from the configuration: change it there and reload"))
)

// Publisher sends this agent's records to the other members. It must not block or call
// back.
type Publisher interface {
	SetLocal(key string, value []byte)
	DeleteLocal(key string)
}

// LocalOptions are the options of Local.
type LocalOptions struct {
	Dir       string // directory of the file; empty: nothing is stored
	Address   string // the one that the agent advertises
	Publisher Publisher

	// OnInstance is called for every instance that is added, changed or removed, before
	// the method that caused it returns. It may call SetCheck.
	OnInstance func(r api.ServiceRegistration, removed bool)
}

// Local holds this agent's own instances. Its methods may be used from any
// goroutine.
type Local struct {
	opts LocalOptions

	// writing orders changes of the file; mu guards the fields and is never held while
	// writing. Lock writing before mu.
	writing sync.Mutex
	mu      sync.Mutex
	own     map[string]*localInstance

	defaults map[string]api.ServiceRegistration // by service, for registrations by API
	deployed map[string]deployment              // by the id of a configured instance; changed under both locks

	addresses map[Host][]netip.Addr // empty for a name that does not exist; changed under both locks

	history    []past
	historyErr error // its file cannot be read, and is left alone; the agent can serve without it
}

// localInstance is one instance of this agent.
type localInstance struct {
	reg           api.ServiceRegistration
	given         api.ServiceRegistration // as it was registered by API, without defaults
	found         string                  // where it listens, if reg has no address; empty: not known
	configured    bool
	inMaintenance bool
	reason        string
	drain         *Drain          // nil: none
	moved         bool            // the drain's deadline is over, which was published
	override      *weightOverride // nil: the registered weight
	load          float64
	checks        []CheckState
	parts         []string // the ids of the instances for the addresses of its host name
	missing       bool     // its host name does not exist
}

// OpenLocal reads the stored registrations. A damaged file is an error, so that no
// instance is lost silently. Nothing is published before Start.
func OpenLocal(opts LocalOptions) (*Local, error) {
	l := &Local{opts: opts, own: map[string]*localInstance{}, addresses: map[Host][]netip.Addr{}}
	doc, err := readFile(opts.Dir)
	if err != nil {
		return nil, err
	}
	l.own = doc.instances()
	if l.deployed, err = readDeployed(opts.Dir); err != nil {
		return nil, err
	}
	l.history, l.historyErr = readHistory(opts.Dir)
	return l, nil
}

// Start publishes the instances that OpenLocal has read, and calls OnInstance.
func (l *Local) Start() {
	l.writing.Lock()
	defer l.writing.Unlock()
	l.mu.Lock()
	var regs []api.ServiceRegistration
	for _, o := range l.own {
		if !o.isRegistration() {
			continue // settings of an instance from the configuration, which is applied later
		}
		regs = append(regs, o.reg)
		l.updateLocked(o)
	}
	l.mu.Unlock()
	for _, r := range regs {
		l.notify(r, false)
	}
}

func (l *Local) notify(r api.ServiceRegistration, removed bool) {
	if l.opts.OnInstance != nil {
		l.opts.OnInstance(r, removed)
	}
}

// Register adds an instance, or replaces the one with the same id. It is stored.
func (l *Local) Register(given api.ServiceRegistration) error {
	l.writing.Lock()
	defer l.writing.Unlock()
	option.Respell(reflect.ValueOf(&given).Elem())
	r, err := Complete(inherit(given, l.defaults))
	if err != nil {
		return err
	}
	given.ID = r.ID
	if err := l.change(r.ID, func(o *localInstance) (*localInstance, error) {
		if o != nil && o.configured {
			return nil, ErrConfigured
		}
		if err := l.checkBudgetLocked(&r); err != nil {
			return nil, err
		}
		n := renew(o, r)
		n.given = given
		return n, nil
	}); err != nil {
		return fmt.Errorf("register %s: %w", r.ID, err)
	}
	l.notify(r, false)
	return nil
}

// inherit gives a registration the defaults of its service.
func inherit(r api.ServiceRegistration, defaults map[string]api.ServiceRegistration) api.ServiceRegistration {
	if d, ok := defaults[r.Name]; ok {
		option.Inherit(reflect.ValueOf(&r).Elem(), reflect.ValueOf(d))
	}
	return r
}

// SetDefaults replaces what registrations by API inherit, by the name of their service.
func (l *Local) SetDefaults(defaults map[string]api.ServiceRegistration) {
	l.writing.Lock()
	defer l.writing.Unlock()
	l.defaults = defaults
	var changed []api.ServiceRegistration
	l.mu.Lock()
	for id, o := range l.own {
		if o.configured || !o.isRegistration() {
			continue
		}
		// The defaults alone are valid, and so was the registration. Where the two do not
		// fit together, it stays as it is.
		r, err := Complete(inherit(o.given, defaults))
		if err == nil && !reflect.DeepEqual(r, o.reg) {
			l.own[id] = renew(o, r)
			l.updateLocked(l.own[id])
			changed = append(changed, r)
		}
	}
	l.mu.Unlock()
	for _, r := range changed {
		l.notify(r, false)
	}
}

// Next returns the registrations of this agent's instances as they would be with another
// configuration.
func (l *Local) Next(configured []api.ServiceRegistration, defaults map[string]api.ServiceRegistration) []api.ServiceRegistration {
	l.mu.Lock()
	defer l.mu.Unlock()
	out, _ := l.asDeployedLocked(configured)
	for _, o := range l.own {
		if o.configured || !o.isRegistration() {
			continue
		}
		if r, err := Complete(inherit(o.given, defaults)); err == nil {
			out = append(out, r)
		}
	}
	return out
}

// renew returns an instance with another registration. It keeps the settings of
// operators and the states of checks that have not changed.
func renew(o *localInstance, r api.ServiceRegistration) *localInstance {
	n := &localInstance{}
	if o != nil {
		*n = *o
	}
	if !o.listensAs(r) {
		n.found = ""
	}
	unchecked := Critical
	if o.listensAs(r) && len(o.checks) > 0 &&
		!slices.ContainsFunc(o.checks, func(c CheckState) bool { return c.Health == Critical }) {
		unchecked = Passing // a healthy instance stays in service while its new checks begin
	}
	n.checks = make([]CheckState, len(r.Checks))
	for i := range r.Checks {
		if o.listensAs(r) && i < len(o.checks) && i < len(o.reg.Checks) && o.reg.Checks[i] == r.Checks[i] {
			n.checks[i] = o.checks[i]
			continue
		}
		n.checks[i] = CheckState{Health: unchecked, Reason: check.NotChecked, Since: time.Now()}
	}
	n.reg = r
	if n.override != nil && n.override.Registered != *r.Weight {
		n.override = nil
	}
	return n
}

// Deregister removes an instance.
func (l *Local) Deregister(id string) error {
	l.writing.Lock()
	defer l.writing.Unlock()
	var removed api.ServiceRegistration
	if err := l.change(id, func(o *localInstance) (*localInstance, error) {
		switch {
		case o == nil:
			return nil, ErrUnknownInstance
		case !o.isRegistration():
			return nil, ErrAddress
		case o.configured:
			return nil, ErrConfigured
		}
		removed = o.reg
		return nil, nil
	}); err != nil {
		return fmt.Errorf("deregister %s: %w", id, err)
	}
	l.notify(removed, true)
	return nil
}

// edit changes an existing instance, with those for its addresses. It writes the file and then publishes them.
func (l *Local) edit(id string, f func(*localInstance)) error {
	l.writing.Lock()
	defer l.writing.Unlock()
	apply := func(own map[string]*localInstance) {
		for _, id := range own[id].withParts() {
			n := *own[id]
			f(&n)
			n.moved, own[id] = n.over(time.Now()), &n
		}
	}
	l.mu.Lock()
	if o := l.own[id]; o == nil || o.reg.Name == "" {
		l.mu.Unlock()
		return ErrUnknownInstance
	}
	next := maps.Clone(l.own)
	apply(next)
	doc := docOf(next, "", nil)
	l.mu.Unlock()
	if err := writeFile(l.opts.Dir, doc); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	apply(l.own) // checks and load may have changed during the write
	l.publishLocked(l.own[id])
	return nil
}

// change computes the next state of an instance, writes the file and then publishes the
// instance. The caller holds writing.
func (l *Local) change(id string, f func(*localInstance) (*localInstance, error)) error {
	l.mu.Lock()
	o := l.own[id]
	if o != nil && o.reg.Name == "" {
		o = nil
	}
	n, err := f(o)
	if err != nil {
		l.mu.Unlock()
		return err
	}
	doc := docOf(l.own, id, n)
	l.mu.Unlock()
	if err := writeFile(l.opts.Dir, doc); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if n == nil {
		l.removeLocked(id)
		return nil
	}
	// Checks and load may have changed during the write.
	if cur := l.own[id]; cur != nil && o != nil && slices.Equal(cur.reg.Checks, n.reg.Checks) && cur.listensAs(n.reg) {
		n.checks, n.load = cur.checks, cur.load
	}
	l.own[id] = n
	l.updateLocked(n)
	return nil
}

// SetConfigured replaces the instances from the configuration, and those with the same ids
// that were registered by API. It changes all or nothing.
func (l *Local) SetConfigured(regs []api.ServiceRegistration) error {
	regs, err := completeAll(regs)
	if err != nil {
		return err
	}
	want := map[string]api.ServiceRegistration{}
	for _, r := range regs {
		want[r.ID] = r
	}
	l.writing.Lock()
	defer l.writing.Unlock()
	if err := l.forgetRegistrations(want); err != nil {
		return err
	}
	regs = l.applyDeployments(regs)
	l.mu.Lock()
	var removed []api.ServiceRegistration
	for id, o := range l.own {
		if _, ok := want[id]; !ok && o.configured {
			l.removeLocked(id)
			removed = append(removed, o.reg)
		}
	}
	for _, r := range regs {
		n := renew(l.own[r.ID], r)
		n.configured = true
		l.own[r.ID] = n
		l.updateLocked(n)
	}
	l.mu.Unlock()
	for _, r := range removed {
		l.notify(r, true)
	}
	for _, r := range regs {
		l.notify(r, false)
	}
	return nil
}

// forgetRegistrations removes the registrations by API from the file that the
// configuration replaces, so that they do not return when it no longer has them.
func (l *Local) forgetRegistrations(configured map[string]api.ServiceRegistration) error {
	l.mu.Lock()
	next, changed := maps.Clone(l.own), false
	for id := range configured {
		if o := l.own[id]; o != nil && o.reg.Name != "" && !o.configured {
			n := *o
			n.configured = true
			next[id], changed = &n, true
		}
	}
	doc := docOf(next, "", nil)
	l.mu.Unlock()
	if !changed {
		return nil
	}
	return writeFile(l.opts.Dir, doc)
}

// SetLoad sets the load that the application reports: 0 is idle, 1 is full. It is valid
// until a check fails: after that the application has to report it again.
func (l *Local) SetLoad(id string, v float64) error {
	if math.IsNaN(v) || v < 0 || v > math.MaxFloat32 {
		return fmt.Errorf("load %v of %s: %w: must be 0 or more", v, id, ErrInvalid)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	o := l.own[id]
	if o == nil || o.reg.Name == "" {
		return fmt.Errorf("load of %s: %w", id, ErrUnknownInstance)
	}
	changed := false
	for _, id := range o.withParts() {
		changed, l.own[id].load = changed || l.own[id].load != v, v
	}
	if changed {
		l.publishLocked(o)
	}
	return nil
}

// SetCheck sets the state of a check, by its index in the registration. An index that no
// longer exists changes nothing.
func (l *Local) SetCheck(id string, index int, health Health, reason string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	o := l.own[id]
	if o == nil || index < 0 || index >= len(o.checks) {
		return
	}
	c := &o.checks[index]
	if reason = check.CutReason(reason); c.Health == health && c.Reason == reason {
		return
	}
	if c.Health != health {
		c.Since = time.Now()
	}
	if health == Critical && c.Health != Critical {
		for _, id := range o.withParts() {
			l.own[id].load = 0 // the application may have stopped since it reported that
		}
	}
	c.Health, c.Reason = health, reason
	l.publishLocked(o)
}

func (l *Local) publishLocked(o *localInstance) {
	switch id, ip := SplitID(o.reg.ID); {
	case ip.IsValid():
		l.publishPartsLocked(l.own[id], []string{o.reg.ID})
	case len(o.parts) > 0:
		l.publishPartsLocked(o, o.parts)
	default:
		l.sendLocked(o, o.instance())
	}
}

// sendLocked publishes an instance of the registration o.
func (l *Local) sendLocked(o *localInstance, i Instance) {
	d, deployed := l.deployed[o.reg.ID]
	i.ByAPI = !o.configured || deployed && d.Deployed != d.Configured
	l.opts.Publisher.SetLocal(instancePrefix+i.ID, encodeInstance(i))
}

// instance returns the instance as it is published.
func (o *localInstance) instance() Instance {
	i := Instance{
		ID: o.reg.ID, Name: o.reg.Name, Address: cmp.Or(o.reg.Address, o.found), Port: o.reg.Port, Socket: o.reg.Socket,
		Weight: o.weight(), Backup: o.reg.Backup, Tags: o.reg.Tags,
		Protocol: o.reg.Protocol, SendProxy: o.reg.SendProxy,
		MaxConnections: o.reg.MaxConnections, SlowStart: time.Duration(o.reg.SlowStart),
		Checks: slices.Clone(o.checks), Maintenance: o.inMaintenance, Load: o.load,
	}
	if o.drain != nil {
		i.Draining, i.Drain, i.Moved = true, *o.drain, o.moved
	}
	for k, c := range o.checks {
		i.Silent = i.Silent || c.Health == Critical && k < len(o.reg.Checks) && o.reg.Checks[k].TTL > 0
	}
	if o.missing { // records have no health but that of their checks
		if i.Silent = true; len(i.Checks) == 0 {
			i.Checks = make([]CheckState, 1)
		}
		for k := range i.Checks {
			i.Checks[k].Health, i.Checks[k].Reason = Critical, NoHost
		}
	}
	i.updateHealth()
	if o.inMaintenance {
		i.Health, i.Reason = Critical, o.reason
	}
	return i
}

// Instances returns this agent's instances, sorted by id. Member, MemberName and an
// address that is neither set nor found are empty. A host name is one instance here, which has the
// checks of its healthiest address: see Parts.
func (l *Local) Instances() []Instance {
	l.mu.Lock()
	defer l.mu.Unlock()
	out := []Instance{}
	for _, o := range l.own {
		if o.isRegistration() {
			out = append(out, o.instance())
		}
	}
	slices.SortFunc(out, func(a, b Instance) int { return strings.Compare(a.ID, b.ID) })
	return out
}

// Registration returns the registration with an id.
func (l *Local) Registration(id string) (r api.ServiceRegistration, configured bool, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	o := l.own[id]
	if o == nil || o.reg.Name == "" {
		return api.ServiceRegistration{}, false, fmt.Errorf("%s: %w", id, ErrUnknownInstance)
	}
	return o.reg, o.configured, nil
}
