package command

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/rondel-project/rondel/agent/redis/glob"
	"github.com/rondel-project/rondel/agent/redis/rejected"
	"github.com/rondel-project/rondel/agent/redis/resp"
	"github.com/rondel-project/rondel/agent/redis/script"
)

// Scope is what a script can reach. An error of its functions stops the script.
type Scope struct {
	Open    func(key []byte) (*Draft, error)                             // called for each command about a key
	Scan    func(cursor uint64) (names []string, next uint64, err error) // nil: the script gets ErrSharded
	Publish func(channel, message []byte) error
	Now     time.Time
	Brief   bool // A command that would read much stops the script.

	readOnly   bool
	time       time.Duration // that the script may take
	correction time.Duration // of the system's clock, which is finer than Now and goes on
}

const (
	errScriptArity = "ERR Wrong number of args calling Redis command from script"
	errReadOnly    = "ERR Write commands are not allowed from read-only scripts."
)

// ErrNotBrief stops a script that takes too long for a place where others wait.
var ErrNotBrief = fmt.Errorf("%w: it reads too much", script.ErrLimit)

// call implements script.Host.
func (s Scope) call(args [][]byte) ([]byte, error) {
	name := strings.ToLower(string(args[0]))
	args = resolveSubcommand(args)
	cmd := cmp.Or(callable[name], callable[string(args[0])])
	switch {
	case Compounds[name] != nil:
		return s.callCompound(Compounds[name], args)
	case cmd == nil:
		return s.callOther(name, args[1:])
	case len(args) > int(cmd.Arity) && MultiKeys[name].Step > 0:
		return s.callEach(MultiKeys[name], args)
	case !cmd.Accepts(len(args)):
		return failed(errScriptArity)
	case cmd.Writes && s.readOnly:
		return failed(errReadOnly)
	}
	d, err := s.Open(args[1])
	if err != nil {
		return nil, err
	}
	if s.Brief && cmd.exceeds(scriptEffort, args, d.Key) {
		return nil, ErrNotBrief
	}
	reply, change := cmd.Run(d.Key, args, s.Now, nil)
	d.Apply(change)
	return reply, nil
}

// callEach runs a command about several keys.
func (s Scope) callEach(m MultiKey, args [][]byte) ([]byte, error) {
	if (len(args)-1)%m.Step != 0 {
		return failed(WrongNumber(strings.ToLower(string(args[0]))))
	}
	replies, size := make([][]byte, m.Keys(args)), 0
	for i := range replies {
		reply, err := s.call(m.Single(args, i))
		if err != nil {
			return nil, err
		}
		if replies[i], size = reply, size+len(reply); size > maxReply || s.Brief && size > maxQuickReply {
			return nil, fmt.Errorf("%w: the reply of a command is too large", script.ErrLimit)
		}
	}
	return bytes.Join(m.Join(replies), nil), nil
}

// callOther runs a command that is not about one key.
func (s Scope) callOther(name string, args [][]byte) ([]byte, error) {
	switch {
	case name == "time" && len(args) == 0:
		now := time.Now().Add(s.correction)
		reply := resp.AppendBulk(resp.AppendArray(nil, 2), strconv.FormatInt(now.Unix(), 10))
		return resp.AppendBulk(reply, strconv.Itoa(now.Nanosecond()/1000)), nil
	case name == "ping" && len(args) == 0:
		return resp.AppendStatus(nil, "PONG"), nil
	case (name == "ping" || name == "echo") && len(args) == 1:
		return resp.AppendBulk(nil, args[0]), nil
	case name == "publish" && s.readOnly:
		return failed(errReadOnly)
	case name == "publish" && len(args) == 2:
		return resp.AppendInt(nil, 0), s.Publish(args[0], args[1]) // nobody has received it yet
	case name == "keys" && len(args) == 1:
		return s.keys(string(args[0]))
	case name == "scan" && len(args) > 0:
		return s.scan(args[0], args[1:])
	case name == "time", name == "ping", name == "echo", name == "publish", name == "keys", name == "scan":
		return failed(errScriptArity)
	case rejected.RedisKnows(name): // a script that caught this error would go on as if the command had run
		return nil, errors.New(rejected.WithHint("ERR This Redis command is not allowed from script: '"+name+"' is not supported there; nothing was written", []byte(name)))
	}
	return failed("ERR Unknown Redis command called from script")
}

// matching returns the names of a page that match a pattern, and the next cursor.
func (s Scope) matching(cursor uint64, pattern string) (found []string, next uint64, err error) {
	if s.Scan == nil {
		return nil, 0, ErrSharded
	}
	names, next, err := s.Scan(cursor)
	var budget glob.Budget
	for _, name := range names {
		if budget.Match(pattern, name) {
			found = append(found, name)
		} else if budget.Spent() {
			return nil, 0, fmt.Errorf("ERR %w", glob.ErrCostly)
		}
	}
	return found, next, err
}

func (s Scope) keys(pattern string) ([]byte, error) {
	var all []string
	for cursor := uint64(0); ; {
		found, next, err := s.matching(cursor, pattern)
		if all, cursor = append(all, found...), next; err != nil || next == 0 {
			return resp.AppendList(nil, all), err
		}
	}
}

// scan is SCAN. Its pages have the size that the space gives them, whatever COUNT says.
func (s Scope) scan(from []byte, options [][]byte) ([]byte, error) {
	cursor, err := strconv.ParseUint(string(from), 10, 64)
	if err != nil {
		return failed("ERR invalid cursor")
	}
	o, problem := ParseScan(options)
	if problem != "" {
		return failed(problem)
	}
	found, next, err := s.matching(cursor, o.Pattern)
	kept := found[:0]
	for _, name := range found {
		if o.Type != "" {
			if d, err := s.Open([]byte(name)); err != nil {
				return nil, err
			} else if d.Type != o.Type {
				continue
			}
		}
		kept = append(kept, name)
	}
	return resp.AppendList(resp.AppendBulk(resp.AppendArray(nil, 2), strconv.FormatUint(next, 10)), kept), err
}
