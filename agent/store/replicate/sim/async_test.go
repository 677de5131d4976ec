package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/store/replicate/restart"
	"github.com/rondel-project/rondel/agent/store/session"
)

// V24: with async logs, a crash of all members undoes only the last moments, and nobody waits for one that stays away.
func TestSim_allMembersCrash(t *testing.T) { eachSeed(t, 4, allMembersCrash) }

// V24 if the slots restart from a log that lags, and the only complete one returns later.
func TestSim_bestLogReturnsLast(t *testing.T) { eachSeed(t, 10, bestLogReturnsLast) }

// V25: a member that has stopped last and returns late replaces no newer key, and undoes no deletion.
func TestSim_lateMember(t *testing.T) { eachSeed(t, 6, lateMember) }

// lastMoments is the second between two syncs, and the time that a simulated disk may need.
const lastMoments = 2500 * ms

// shopBeforeCrash makes changes that a crash may undo.
func (o *outage) shopBeforeCrash() {
	o.run(o.now + lastMoments)
	for range 4 {
		c := o.carts[o.rng.IntN(len(o.carts))]
		if before := c.values; !slices.Contains(before, "") {
			o.write(c, o.chance(0.25))
			c.values = append(c.values, before...)
		}
	}
	o.run(o.now + o.between(0, 300*ms))
}

// readAll reads the carts, each of which must be available.
func (o *outage) readAll(carts []*cart, when string) {
	for _, c := range carts {
		if !o.check.over() && !o.read(c) {
			o.check.fail("a cart cannot be read %s", when)
		}
	}
}

func allMembersCrash(seed uint64) *world {
	s := scenario{seed: seed, members: []int{1, 3, 3, 5}[seed%4], async: true, replicas: 2}
	s.refuse = seed%5 == 0 && s.members > 1
	o := newShop(s)
	for range 1 + o.rng.IntN(2) {
		o.shop()
		o.shopBeforeCrash()
		power := o.chance(0.5)
		for _, h := range o.hosts {
			h.crash(power)
		}
		order := o.rng.Perm(o.members)
		last := o.hosts[order[o.members-1]]
		if o.members > 1 && o.chance(0.2) { // one of three copies is enough
			o.hosts[order[o.rng.IntN(o.members)]].disk.erase()
		}
		o.run(o.now + []int64{sc, 30 * sc, 20 * int64(time.Minute)}[o.rng.IntN(3)]/int64(1+o.rng.IntN(2)))
		for _, i := range order[:o.members-1] {
			o.boot(o.hosts[i])
			o.run(o.now + o.between(0, 2*sc))
		}
		if o.members > 1 && !o.refuse && o.chance(0.5) {
			o.run(o.now + 10*sc)
			o.readAll(o.carts, "while one member is away")
			o.shop()
			o.run(o.now + o.between(0, 70*sc))
		}
		o.boot(last)
		o.checkCarts()
		for _, c := range o.carts { // no later crash has to keep the choice
			o.write(c, slices.Contains(c.values, ""))
		}
	}
	return o.world
}

func bestLogReturnsLast(seed uint64) *world {
	o := newShop(scenario{seed: seed, members: 3, async: true, replicas: 2})
	order := o.rng.Perm(3)
	lagging, emptied, last := o.hosts[order[0]], o.hosts[order[1]], o.hosts[order[2]]
	o.run(o.now + lastMoments)
	lagging.disk.keepBackup()
	o.shop()
	o.visit(true)
	o.visit(false)
	o.run(o.now + lastMoments)
	for _, h := range o.hosts {
		h.crash(true)
	}
	lagging.disk.restore(lagging.disk.backups[0])
	emptied.disk.erase()
	o.boot(lagging)
	o.boot(emptied)
	o.run(o.now + o.between(10*sc, 90*sc))
	for _, c := range o.carts[:8] {
		if !slices.Contains(c.values, "") && o.chance(0.5) {
			o.overwrite(c)
		}
	}
	o.boot(last)
	return o.checkCarts()
}

func lateMember(seed uint64) *world {
	o := newShop(scenario{seed: seed, members: []int{3, 3, 5}[seed%3], async: seed%2 == 0, replicas: 2})
	untouched, changed := o.carts[:8], o.carts[8:]
	order := o.rng.Perm(o.members)
	for n, i := range order {
		if c := changed[n]; o.members == 3 && !slices.Contains(c.values, "") {
			o.write(c, n%2 == 1 || o.chance(0.3))
		}
		o.stopTogether([]*host{o.hosts[i]})
		o.run(o.now + o.between(2*sc, 8*sc))
	}
	early := order[:o.members-1]
	if o.members == 3 && o.chance(0.3) {
		early = order[o.rng.IntN(2):][:1]
	}
	for _, i := range early {
		o.boot(o.hosts[i])
		o.run(o.now + o.between(0, 5*sc))
	}
	o.run(o.now + int64(restart.AwaitFor) + sc)
	if o.async {
		o.readAll(untouched, "from the logs of the others")
	} else {
		o.awaitEnds = o.now
	}
	for _, c := range o.carts {
		// The absent member's deletion would win. Without a log, nobody can change a session that has an issued id.
		if !slices.Contains(c.values, "") && (c.id.IsKey() || o.async) && o.chance(0.6) {
			o.overwrite(c)
		} else if !o.async && o.chance(0.5) { // an application that does not find a session does not delete it
			o.read(c)
		}
	}
	o.run(o.now + o.between(0, 60*sc))
	for _, h := range o.hosts {
		if !h.up {
			o.boot(h)
		}
	}
	return o.checkCarts()
}

// overwrite changes or deletes a cart, whatever it shows now.
func (o *outage) overwrite(c *cart) {
	o.do(&session.Request{Kind: session.Get, ID: c.id})
	if !o.write(c, o.chance(0.4)) && c.id.IsKey() {
		o.check.fail("V25: a key cannot be written after the wait")
	}
}
