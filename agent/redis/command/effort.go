package command

// extent says how much of its key a command reads.
type extent uint8

const (
	whole    extent = iota // all fields, at most
	named                  // what its arguments name
	repeated               // the same, and it replies with a value as often as that is named
	sampled                // as many fields as a count says, and some repeatedly if that is negative
	ranged                 // as many fields as Command.counts says
)

// fieldMemory is about the bytes that a search reads for a field, beside its contents.
const fieldMemory = 128

// briefEffort is the most that a command may cost with keyvalue.Key.Brief.
const briefEffort = 4096

// scriptEffort is the same with Scope.Brief: about the time of script.Quick.
const scriptEffort = 8 * briefEffort

// Effort estimates the work of a command that reads. The unit is the work for one argument or field, about a
// quarter of a microsecond.
func (c *Command) Effort(args [][]byte, key Key) int {
	fields, bytes := key.Fields.Len(), key.Fields.Size()
	each := 1 + bytes/max(fields, 1)/256
	switch c.reads {
	case named:
		return len(args) + each - 1
	case repeated:
		return len(args) + min(len(args)*bytes, maxReply)/1024
	case sampled:
		n := int64(1)
		if len(args) > 2 {
			n, _ = parseInt(args[2])
		}
		fields = int(max(min(n, int64(fields)), min(-n, maxRepeated)))
	case ranged:
		if fields*each > briefEffort/16 { // else to count costs more than it can save
			fields = c.counts(&call{key: key, args: args})
		}
	case whole:
	}
	return len(args) + fields*each
}

// exceeds reports whether a command only reads, with more than some effort.
func (c *Command) exceeds(effort int, args [][]byte, key Key) bool {
	return !c.Writes && c.Effort(args, key) > effort
}

// Values returns how many times the reply may be as large as the key. A value that a command removes does not
// count, since a client had to write it first.
func (c *Command) Values(args [][]byte) int {
	switch {
	case c.reads == sampled:
		return maxRepeatedBytes >> 20
	case c.reads == repeated:
		return len(args) - 2
	case c.Writes && !c.Script && c.reads != named:
		return 0
	}
	return 1
}
