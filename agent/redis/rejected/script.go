package rejected

import (
	"regexp"
	"strings"
)

// inScript follows the name of what a script has used.
const inScript = " in a script"

// A script's owner reports only the text of its error.
var (
	commandError = regexp.MustCompile(`^ERR This Redis command is not allowed from script: '([a-z_-]{1,20})' is not supported there`)
	libraryError = regexp.MustCompile(`^ERR '([a-z.]{1,20})' is not supported in scripts`)
)

const unknownError = "ERR Unknown Redis command called from script"

// AddFromScript counts what a script has used, if its error says that this is not supported. It reports whether it did.
// The arguments are those of the EVAL.
func (c *Counter) AddFromScript(args [][]byte, failure string) bool {
	k := Kind{Reason: Unsupported}
	if m := commandError.FindStringSubmatch(failure); m != nil && RedisKnows(m[1]) {
		k.Command = strings.ToUpper(m[1])
	} else if m := libraryError.FindStringSubmatch(failure); m != nil {
		k.Command = m[1]
	} else if strings.HasPrefix(failure, unknownError) {
		k.Command = "an unknown command"
	} else {
		return false
	}
	k.Command += inScript
	_, k.Prefix = describe(args)
	c.add(k)
	return true
}
