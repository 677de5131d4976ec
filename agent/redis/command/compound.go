package command

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/rondel-project/rondel/agent/redis/script"
)

// Compound describes a command that combines or moves keys. Unlike a MultiKey, it needs all its keys at once.
// Their owner runs it like a script of one call: see AsScript.
type Compound struct {
	Arity
	Writes bool // It may change keys, so they have to be in one slot.
	KeyPlaces
	run func(*compoundCall)
}

// KeyPlaces says which arguments of a command are keys.
type KeyPlaces struct {
	First, Last, Step int // First is 0 if there are no such keys. Last is -1 if they go on to the end.
	Count             int // the argument that says how many further keys follow it; 0: none
}

var (
	twoKeys          = KeyPlaces{First: 1, Last: 2, Step: 1}
	onlyKeys         = KeyPlaces{First: 1, Last: -1, Step: 1}
	keysWithValues   = KeyPlaces{First: 1, Last: -1, Step: 2}
	countedKeys      = KeyPlaces{Count: 1}
	targetAndCounted = KeyPlaces{First: 1, Last: 1, Step: 1, Count: 2}
)

// Compounds has these commands by their names in lower case.
var Compounds = map[string]*Compound{
	"sunion":      reading(-2, onlyKeys, func(c *compoundCall) { c.listSet(union) }),
	"sinter":      reading(-2, onlyKeys, func(c *compoundCall) { c.listSet(intersection) }),
	"sdiff":       reading(-2, onlyKeys, func(c *compoundCall) { c.listSet(difference) }),
	"sunionstore": writing(-3, onlyKeys, func(c *compoundCall) { c.storeSet(union) }),
	"sinterstore": writing(-3, onlyKeys, func(c *compoundCall) { c.storeSet(intersection) }),
	"sdiffstore":  writing(-3, onlyKeys, func(c *compoundCall) { c.storeSet(difference) }),
	"sintercard":  reading(-3, countedKeys, sintercard),
	"zunion":      reading(-3, countedKeys, func(c *compoundCall) { c.listSorted(union) }),
	"zinter":      reading(-3, countedKeys, func(c *compoundCall) { c.listSorted(intersection) }),
	"zdiff":       reading(-3, countedKeys, func(c *compoundCall) { c.listSorted(difference) }),
	"zunionstore": writing(-4, targetAndCounted, func(c *compoundCall) { c.storeSorted(union) }),
	"zinterstore": writing(-4, targetAndCounted, func(c *compoundCall) { c.storeSorted(intersection) }),
	"zdiffstore":  writing(-4, targetAndCounted, func(c *compoundCall) { c.storeSorted(difference) }),
	"zintercard":  reading(-3, countedKeys, zintercard),
	"zrangestore": writing(-5, twoKeys, zrangestore),
	"smove":       writing(4, twoKeys, smove),
	"lmove":       writing(5, twoKeys, lmove),
	"rpoplpush":   writing(3, twoKeys, func(c *compoundCall) { c.moveElement(backward, forward) }),
	"lmpop":       writing(-4, countedKeys, lmpop),
	"zmpop":       writing(-4, countedKeys, zmpop),
	"msetnx":      writing(-3, keysWithValues, msetnx),
	"rename":      writing(3, twoKeys, rename),
	"renamenx":    writing(3, twoKeys, renamenx),
	"copy":        writing(-3, twoKeys, copyKey),
}

func reading(a Arity, keys KeyPlaces, run func(*compoundCall)) *Compound {
	return &Compound{Arity: a, KeyPlaces: keys, run: run}
}

func writing(a Arity, keys KeyPlaces, run func(*compoundCall)) *Compound {
	return &Compound{Arity: a, Writes: true, KeyPlaces: keys, run: run}
}

// Keys returns the keys among the arguments of a command. It leaves out those whose count is invalid.
func (p KeyPlaces) Keys(args [][]byte) (keys [][]byte) {
	if p.Step > 1 && (len(args)-p.First)%p.Step != 0 {
		return nil
	}
	for i := p.First; i > 0 && i < len(args) && (i <= p.Last || p.Last < 0); i += p.Step {
		keys = append(keys, args[i])
	}
	if p.Count == 0 {
		return keys
	}
	rest := args[p.Count+1:]
	if n, ok := parseInt(args[p.Count]); ok && n > 0 && n <= int64(len(rest)) {
		keys = append(keys, rest[:n]...)
	}
	return keys
}

// oneCall is the form of Eval that runs a Compound. The command's name takes the place of the script's text.
var oneCall = &Command{Name: oneCallName, Arity: oneCallArity, Writes: true, Script: true, internal: true, run: evalQuickly}

const (
	oneCallName  = evalPrefix + "call"
	oneCallArity = Arity(-5)
)

// AsScript returns the command of a client of some database as a script about its first key.
func (k *Compound) AsScript(args [][]byte, db int) Eval {
	var first []byte
	if keys := k.Keys(args); len(keys) > 0 {
		first = keys[0]
	}
	if IsWord(args[0], "COPY") {
		args = withoutDatabase(args, db)
	}
	return append(newCommand(oneCallName, first, string(args[0]), "0"), args[1:]...)
}

// withoutDatabase removes the options of COPY that name the client's own database.
func withoutDatabase(args [][]byte, db int) [][]byte {
	kept := slices.Clone(args[:3])
	for i := 3; i < len(args); i++ {
		if IsWord(args[i], "DB") && i+1 < len(args) && string(args[i+1]) == strconv.Itoa(db) {
			i++
		} else {
			kept = append(kept, args[i])
		}
	}
	return kept
}

// Compound returns the command that this one stands for, or nil if it runs Lua.
func (e Eval) Compound() [][]byte {
	if string(e[0]) != oneCallName || !oneCallArity.Accepts(len(e)) {
		return nil
	}
	return append([][]byte{e[2]}, e[4:]...)
}

// compoundCall is one run of a Compound. It changes keys only after all checks have passed.
type compoundCall struct {
	call
	keys     []*Draft  // as KeyPlaces.Keys lists them; nil if they come from several slots
	operands []operand // the same keys, for reading
	effort   int       // that is left; negative: the command has given up
}

// spend reports whether the command may do some more work, in the unit of Command.Effort. If not, it must return.
func (c *compoundCall) spend(effort int) bool {
	c.effort -= effort
	return c.effort >= 0
}

// write runs a command about one key, which has this call's first arguments and then others.
func (c *compoundCall) write(d *Draft, run func(*call), others ...[]byte) (reply []byte) {
	x := call{key: d.Key, args: slices.Concat(c.args[:2], others), now: c.now}
	run(&x)
	d.Apply(x.change)
	return x.reply
}

// storeEffort is the work to write one element.
const storeEffort = 8

// maxCopied bounds the elements that these commands write in one script or transaction. They cost memory, and no
// budget has counted them as arguments.
const maxCopied = 2 * MaxChanged

// mayWrite reports whether the command may write or remove so many elements, which have so many bytes.
func (c *compoundCall) mayWrite(elements, bytes int) bool {
	copied := c.keys[0].copied
	switch {
	case elements > MaxChanged:
		c.fail(fmt.Sprintf("%s: a command can write %d elements; nothing was written", errLongResult, MaxChanged))
	case *copied+elements > maxCopied:
		c.effort = -1
	case c.spend(storeEffort*elements + bytes/64):
		*copied += elements
		return true
	}
	return false
}

// store replaces the first key by a collection, and replies with its length.
func (c *compoundCall) store(t Type, fields []Field) {
	bytes := 0
	for _, f := range fields {
		bytes += len(f.Name)
	}
	if c.mayWrite(len(fields), bytes) {
		c.keys[0].Apply(Change{Delete: true, Type: t, Set: fields})
		c.number(int64(len(fields)))
	}
}

// effortUnit is about the time of one unit of Command.Effort.
const effortUnit = 250 * time.Nanosecond

var errCostly = fmt.Errorf("%w: it combines or copies too much", script.ErrLimit)

// callCompound runs a command that combines or moves keys.
func (s Scope) callCompound(k *Compound, args [][]byte) ([]byte, error) {
	switch {
	case !k.Accepts(len(args)):
		return failed(errScriptArity)
	case k.Writes && s.readOnly:
		return failed(errReadOnly)
	}
	c := &compoundCall{call: call{args: args, now: s.Now}, effort: int(s.time / effortUnit)}
	for _, name := range k.Keys(args) {
		d, err := s.Open(name)
		if err != nil {
			return nil, err
		}
		c.keys, c.operands = append(c.keys, d), append(c.operands, operand{d.Type, d.Fields})
	}
	if k.run(c); c.effort < 0 {
		return nil, errCostly
	}
	return c.reply, nil
}
