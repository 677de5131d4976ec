package command

// Renews reports whether the command does no more than read its key and set the time left. If that is the
// key's idle time, the owner may run it like a read.
func (c *Command) Renews(args [][]byte) bool {
	switch c.Name {
	case "expire", "pexpire":
		return len(args) == 3
	case "getex":
		return len(args) == 4
	}
	return false
}

// IsTimed reports whether the command's result may depend on the exact time that its key has left.
func (c *Command) IsTimed(args [][]byte) bool {
	switch c.Name {
	case "ttl", "pttl", "expiretime", "pexpiretime", "expireat", "pexpireat":
		return true
	case "expire", "pexpire":
		return len(args) > 3
	}
	return c.Script
}
