package command

import (
	"fmt"
	"slices"
	"strconv"
	"time"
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
	"sunion":      {-2, false, onlyKeys, func(c *compoundCall) { c.listSet(union) }},
	"sinter":      {-2, false, onlyKeys, func(c *compoundCall) { c.listSet(intersection) }},
	"sdiff":       {-2, false, onlyKeys, func(c *compoundCall) { c.listSet(difference) }},
	"sunionstore": {-3, true, onlyKeys, func(c *compoundCall) { c.storeSet(union) }},
	"sinterstore": {-3, true, onlyKeys, func(c *compoundCall) { c.storeSet(intersection) }},
	"sdiffstore":  {-3, true, onlyKeys, func(c *compoundCall) { c.storeSet(difference) }},
	"sintercard":  {-3, false, countedKeys, sintercard},
	"zunion":      {-3, false, countedKeys, func(c *compoundCall) { c.listSorted(union) }},
	"zinter":      {-3, false, countedKeys, func(c *compoundCall) { c.listSorted(intersection) }},
	"zdiff":       {-3, false, countedKeys, func(c *compoundCall) { c.listSorted(difference) }},
	"zunionstore": {-4, true, targetAndCounted, func(c *compoundCall) { c.storeSorted(union) }},
	"zinterstore": {-4, true, targetAndCounted, func(c *compoundCall) { c.storeSorted(intersection) }},
	"zdiffstore":  {-4, true, targetAndCounted, func(c *compoundCall) { c.storeSorted(difference) }},
	"zintercard":  {-3, false, countedKeys, zintercard},
	"zrangestore": {-5, true, twoKeys, zrangestore},
	"smove":       {4, true, twoKeys, smove},
	"lmove":       {5, true, twoKeys, lmove},
	"rpoplpush":   {3, true, twoKeys, func(c *compoundCall) { c.moveElement(backward, forward) }},
	"lmpop":       {-4, true, countedKeys, lmpop},
	"zmpop":       {-4, true, countedKeys, zmpop},
	"msetnx":      {-3, true, keysWithValues, msetnx},
	"rename":      {3, true, twoKeys, rename},
	"renamenx":    {3, true, twoKeys, renamenx},
	"copy":        {-3, true, twoKeys, copyKey},
}

// Keys returns the keys among the arguments of a command. It leaves out those whose count is invalid.
func (p KeyPlaces) Keys(args [][]byte) (keys [][]byte) {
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
var oneCall = &Command{Name: oneCallName, Arity: -5, Writes: true, Script: true, internal: true, run: evalQuickly}

const oneCallName = evalPrefix + "call"

// renameScript is RENAME in a form that owners of protocol 4 know too.
const renameScript = `return redis.pcall("RENAME", KEYS[1], KEYS[2])`

// AsScript returns the command of a client of some database as a script about its first key.
func (k *Compound) AsScript(args [][]byte, db int) Eval {
	var first []byte
	if keys := k.Keys(args); len(keys) > 0 {
		first = keys[0]
	}
	switch {
	case IsWord(args[0], "RENAME"):
		return append(newCommand(evalPrefix+"eval", first, renameScript, "2"), args[1:]...)
	case IsWord(args[0], "COPY"):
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

// Compound returns the command from which AsScript has made this one, or nil if there is none.
func (e Eval) Compound() [][]byte {
	switch {
	case string(e[0]) == oneCallName:
		return append([][]byte{e[2]}, e[4:]...)
	case len(e) == 6 && string(e[2]) == renameScript:
		return [][]byte{[]byte("RENAME"), e[4], e[5]}
	}
	return nil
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

// mayWrite reports whether the command may write or remove so many elements.
func (c *compoundCall) mayWrite(elements int) bool {
	if elements > MaxChanged {
		c.fail(fmt.Sprintf("%s: a command can write %d elements; nothing was written", errLongResult, MaxChanged))
		return false
	}
	return c.spend(storeEffort * elements)
}

// store replaces the first key by a collection, and replies with its length.
func (c *compoundCall) store(t Type, fields []Field) {
	if c.mayWrite(len(fields)) {
		c.keys[0].Apply(Change{Delete: true, Type: t, Set: fields})
		c.number(int64(len(fields)))
	}
}

// effortUnit is about the time of one unit of Command.Effort.
const effortUnit = 250 * time.Nanosecond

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
		return nil, ErrNotBrief
	}
	return c.reply, nil
}
