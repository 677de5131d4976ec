package redis

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/agent/redis/command"
	"github.com/rondel-project/rondel/agent/redis/rejected"
	"github.com/rondel-project/rondel/agent/redis/resp"
	"github.com/rondel-project/rondel/agent/store/session"
)

// maxName is the length of the longest name of a client, and of its library.
const maxName = 256

// client is what a connection has told about its client.
type client struct {
	version       int    // of the protocol
	db            int    // the key space
	endLogin      func() // ends the watch on its token, if it has one; nil: it has not logged in
	transaction   *transaction
	watched       map[session.ID]watch // that must not change before EXEC
	watchedMemory int                  // if there are any
	caching       bool                 // the client wants to keep what the next command reads
	messages      *subscriber
	lagging       lagging
}

// limits returns the limits for the next command.
func (c *Conn) limits() (args, size int) {
	if !c.isAuthenticated() {
		return maxArgsBefore, maxSizeBefore
	}
	return maxArgs, c.s.maxCommand()
}

// serverVersion is the version of Redis whose clients' handshakes are known to work.
const serverVersion = "7.2.0"

func runHello(c *Conn, args [][]byte) {
	version, rest := c.version, args[1:]
	if len(rest) > 0 {
		n, err := strconv.Atoi(string(rest[0]))
		switch {
		case err != nil:
			c.refuse("ERR Protocol version is not an integer or out of range")
			return
		case n != 2 && n != 3:
			c.refuse("NOPROTO unsupported protocol version")
			return
		}
		version, rest = n, rest[1:]
	}
	name, named := "", false
	var credentials [][]byte
	for len(rest) > 0 {
		switch {
		case command.IsWord(rest[0], "AUTH") && len(rest) > 2:
			credentials, rest = rest[1:3], rest[3:]
		case command.IsWord(rest[0], "SETNAME") && len(rest) > 1:
			name, named, rest = string(rest[1]), true, rest[2:]
		default:
			c.refuse(fmt.Sprintf("ERR Syntax error in HELLO option '%.128s'", rest[0]))
			return
		}
	}
	if credentials != nil && !c.login(credentials[1]) {
		return
	}
	if !c.isAuthenticated() {
		c.askForPassword("NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol version at the same time")
		return
	}
	if named && !c.setName(name) {
		return
	}
	c.version = version
	c.add(func(out []byte) []byte {
		out = resp.AppendMap(out, 7)
		for _, pair := range [][2]string{{"server", "redis"}, {"version", serverVersion}, {"mode", c.s.mode()}, {"role", "master"}} {
			out = resp.AppendBulk(resp.AppendBulk(out, pair[0]), pair[1])
		}
		out = resp.AppendInt(resp.AppendBulk(out, "proto"), int64(version))
		out = resp.AppendInt(resp.AppendBulk(out, "id"), c.id)
		return resp.AppendArray(resp.AppendBulk(out, "modules"), 0)
	})
}

// isPrintable reports whether a text stays one field of one line in CLIENT LIST.
func isPrintable(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return r < '!' || r > '~' })
}

// setInfo is CLIENT SETINFO.
func (c *Conn) setInfo(attribute []byte, value string) {
	now := *c.shown.Load()
	to := &now.library
	if command.IsWord(attribute, "LIB-VER") {
		to = &now.libraryVersion
	} else if !command.IsWord(attribute, "LIB-NAME") {
		c.refuse(fmt.Sprintf("ERR Unrecognized option '%.128s'", attribute))
		return
	}
	if !isPrintable(value) {
		c.refuse(fmt.Sprintf("ERR %s cannot contain spaces, newlines or special characters.", attribute))
		return
	}
	*to = strings.Clone(value[:min(len(value), maxName)])
	c.showAs(now)
	c.ok()
}

func (c *Conn) setName(name string) bool {
	if !isPrintable(name) {
		c.refuse("ERR Client names cannot contain spaces, newlines or special characters.")
		return false
	}
	if len(name) > maxName {
		c.reject([][]byte{[]byte("CLIENT"), []byte("SETNAME")}, rejected.TooLong, fmt.Sprintf("ERR Client names cannot be longer than %d bytes.", maxName))
		return false
	}
	now := *c.shown.Load()
	now.name = name
	c.showAs(now)
	return true
}

const noDatabase = "ERR DB index is out of range"

func runSelect(c *Conn, args [][]byte) {
	n, err := strconv.Atoi(string(args[1]))
	switch {
	case err != nil:
		c.refuse("ERR value is not an integer or out of range")
	case n < 0:
		c.refuse(noDatabase)
	case n >= session.Databases: // a Redis can have more
		c.reject(args, rejected.NoDatabase, noDatabase)
	default:
		c.db = n
		c.ok()
	}
}

func runPing(c *Conn, args [][]byte) {
	switch {
	case c.isSubscribed() && len(args) < 3:
		text := ""
		if len(args) == 2 {
			text = string(args[1])
		}
		c.add(func(out []byte) []byte {
			return resp.AppendBulk(resp.AppendBulk(resp.AppendArray(out, 2), "pong"), text)
		})
	case len(args) == 1:
		c.status("PONG")
	case len(args) == 2:
		c.bulk(args[1])
	default:
		c.refuse(command.WrongNumber("ping"))
	}
}

func runQuit(c *Conn, _ [][]byte) {
	c.ok()
	c.draining = true
}

func runReset(c *Conn, _ [][]byte) {
	c.forget()
	if c.isAuthenticated() {
		c.expectLogin()
	}
	c.logout()
	c.client = client{version: 2}
	c.showAs(newClient)
	c.status("RESET")
}

func runMulti(c *Conn, _ [][]byte) {
	if c.transaction != nil {
		c.refuse("ERR MULTI calls can not be nested")
		return
	}
	c.transaction = &transaction{db: c.db, open: map[session.ID]*batch{}}
	c.ok()
}

func runDiscard(c *Conn, _ [][]byte) {
	if c.transaction == nil {
		c.refuse("ERR DISCARD without MULTI")
		return
	}
	c.transaction, c.watched = nil, nil
	c.ok()
}

// runClient is CLIENT with its subcommands.
func runClient(c *Conn, args [][]byte) {
	name, rest := lower(args[1]), args[2:]
	switch {
	case name == "setname" && len(rest) == 1:
		if c.setName(string(rest[0])) {
			c.ok()
		}
	case name == "setinfo" && len(rest) == 2:
		c.setInfo(rest[0], string(rest[1]))
	case name == "getname" && len(rest) == 0:
		c.add(func(out []byte) []byte {
			if name := c.shown.Load().name; name != "" {
				return resp.AppendBulk(out, name)
			}
			return resp.AppendNull(out)
		})
	case name == "id" && len(rest) == 0:
		c.number(c.id)
	case name == "info" && len(rest) == 0:
		c.lastCommand.Store(new("client|info"))
		c.bulk(c.appendLine(nil))
	case name == "list":
		c.listClients(rest)
	case name == "tracking" && len(rest) > 0 && (command.IsWord(rest[0], "OFF") || len(rest) == 2 && command.IsWord(rest[1], "OPTIN")):
		c.ok()
	case name == "tracking":
		c.reject(args, rejected.OnlyOptIn, "ERR only CLIENT TRACKING ON OPTIN is supported")
	case name == "caching" && len(rest) == 1:
		c.caching = command.IsWord(rest[0], "YES")
		c.ok()
	case name == "no-evict", name == "no-touch":
		c.ok()
	default:
		c.refuse(unknownSub(args))
	}
}

func runTime(c *Conn, _ [][]byte) {
	now := c.s.o.Sessions.WallTime()
	c.add(func(out []byte) []byte {
		out = resp.AppendBulk(resp.AppendArray(out, 2), strconv.FormatInt(now.Unix(), 10))
		return resp.AppendBulk(out, strconv.Itoa(now.Nanosecond()/1000))
	})
}
