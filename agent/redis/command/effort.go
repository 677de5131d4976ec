package command

// extent says how much of its key a command reads.
type extent uint8

const (
	whole    extent = iota // all fields, at most
	named                  // what its arguments name
	repeated               // the same, and it replies with a value as often as that is named
	sampled                // all fields, and it replies with as many as a count says
)

// Effort estimates the work of a command that reads a key of so many fields and bytes. The unit is the work
// for one argument or field, about a quarter of a microsecond.
func (c *Command) Effort(args [][]byte, fields, bytes int) int {
	switch c.reads {
	case named:
		return len(args) + bytes/max(fields, 1)/256
	case repeated:
		return len(args) + min(len(args)*bytes, maxReply)/1024
	case sampled:
		if len(args) > 2 {
			n, _ := parseInt(args[2])
			fields += int(min(max(-n, 0), maxRepeated))
		}
	}
	return len(args) + fields + bytes/256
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
