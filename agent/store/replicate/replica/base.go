package replica

import (
	"encoding/binary"
	"math/rand/v2"

	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/session"
)

// Base is what the parts of a member are built from. Each part reads the View. Of the rest it keeps only the
// methods that its file needs.go lists.
type Base struct {
	View  *View
	Step  *Step
	Store *Store
	Peers *Peers
}

// New returns the base of a member that has no table and no records yet, and the driver of its view.
func New(cfg Config) (Base, Driver) {
	view := &View{Config: cfg, table: &ring.Table{}, keys: session.NewKeyring(nil)}
	step := &Step{rand: rand.New(rand.NewPCG(cfg.Seed, binary.LittleEndian.Uint64(cfg.Boot[:8])))}
	store := newStore(view, step)
	return Base{View: view, Step: step, Store: store, Peers: newPeers(view, step, store)}, Driver{view, step, store}
}
