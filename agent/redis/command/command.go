package command

import (
	"bytes"
	"iter"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rondel-project/rondel/agent/store/session/keyvalue"
)

// Type is the type of a key's value.
type Type = keyvalue.Type

// The types, as TYPE names them.
const (
	None   Type = keyvalue.None
	String Type = keyvalue.String
	Hash        = keyvalue.Hash
	Set         = keyvalue.Set
	List        = keyvalue.List

	SortedSet = keyvalue.SortedSet
)

// What commands read and change is described in package keyvalue.
type (
	Fields = keyvalue.Fields
	Key    = keyvalue.Key
	Field  = keyvalue.Field
	Change = keyvalue.Change
)

// StringField is the name of a string's field.
const StringField = keyvalue.StringField

// NoEnd is the time left of a key that does not expire.
const NoEnd = keyvalue.NoEnd

// call is one run of a command.
type call struct {
	key    Key
	args   [][]byte // name and key are the first two
	now    time.Time
	reply  []byte
	start  int // of this reply, after others
	change Change
}

// Command describes a command about one key, or about several that are treated one by one. Its
// arguments are its name, the key, and others.
type Command struct {
	Name string // in lower case
	Arity
	Writes   bool            // It may change the key, so the owner runs it.
	Script   bool            // a form of EVAL
	Cheap    bool            // An owner runs any number of these in one transaction, without yielding.
	internal bool            // Only agents send it to each other.
	reads    extent          // how much of the key it looks at, for Effort
	counts   func(*call) int // how many fields that is, if they are a range
	run      func(*call)
}

// Arity is the number of arguments of a command, name included; negative: at least so many.
type Arity int

// Accepts reports whether a number of arguments is right.
func (a Arity) Accepts(n int) bool { return n == int(a) || a < 0 && n >= -int(a) }

// Resolve returns the arguments of a command with its name and its key in front, as those of most
// commands are. Scripts are commands, too: see Eval.
func Resolve(args [][]byte) [][]byte {
	if len(args[0]) >= len("EVAL") && IsWord(args[0][:len("EVAL")], "EVAL") {
		return resolveEval(args)
	}
	return resolveSubcommand(args)
}

func resolveSubcommand(args [][]byte) [][]byte {
	if len(args) > 1 && (IsWord(args[0], "OBJECT") || IsWord(args[0], "MEMORY")) {
		if c := callable[strings.ToLower(string(bytes.Join(args[:2], []byte("|"))))]; c != nil {
			return append([][]byte{[]byte(c.Name)}, args[2:]...)
		}
	}
	return args
}

// Lookup returns the command with a name in any case, or nil.
func Lookup(name []byte) *Command { return lookUpIn(commands, name) }

func lookUpIn(table map[string]*Command, name []byte) *Command {
	if c := table[string(name)]; c != nil {
		return c // most clients write all letters in one case
	}
	return table[strings.ToLower(string(name))]
}

// FromClient is Lookup without the commands that only agents send to each other.
func FromClient(name []byte) *Command {
	if c := Lookup(name); c != nil && !c.internal {
		return c
	}
	return nil
}

// All has all commands but scripts.
func All() iter.Seq[*Command] {
	return func(yield func(*Command) bool) {
		for _, list := range [][]Command{genericCommands, stringCommands, bitCommands, hashCommands, setCommands, sortedSetCommands, rangeCommands, listCommands} {
			for i := range list {
				if !yield(&list[i]) {
					return
				}
			}
		}
	}
}

// commands has all commands by name. Those that scripts may call are also in callable.
var (
	callable = byName(slices.Collect(All()))
	commands = byName(slices.Concat(slices.Collect(All()), evalCommands, []*Command{pipeline, oneCall, fetch}, builtinScripts))
)

func byName(list []*Command) map[string]*Command {
	all := map[string]*Command{}
	for _, c := range list {
		all[c.Name], all[strings.ToUpper(c.Name)] = c, c
	}
	return all
}

// Run runs a command whose number of arguments is right. It appends the reply to out.
func (c *Command) Run(key Key, args [][]byte, now time.Time, out []byte) (reply []byte, change Change) {
	x := calls.Get().(*call)
	*x = call{key: key, args: args, now: now, reply: out, start: len(out)}
	c.run(x)
	reply, change = x.reply, x.change
	*x = call{}
	calls.Put(x)
	return reply, change
}

// Execute is the keyvalue.Runner of these commands.
func Execute(key Key, args [][]byte, now time.Time, out []byte) (reply []byte, change Change) {
	cmd := Lookup(args[0])
	if cmd == nil || !cmd.Accepts(len(args)) {
		return append(out, "-ERR the members of this cluster have different versions, and the key's owner does not know this command\r\n"...), Change{}
	}
	if key.Brief && cmd.exceeds(briefEffort, args, key) {
		return out, Change{Yield: true}
	}
	return cmd.Run(key, args, now, out)
}

// calls saves an allocation for each run.
var calls = sync.Pool{New: func() any { return new(call) }}
