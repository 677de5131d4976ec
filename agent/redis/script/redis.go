package script

import (
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/rondel-project/rondel/agent/redis/resp"
)

const (
	logWarning   = 3
	replicateAll = 3
)

var redisConstants = map[string]lua.LValue{
	"LOG_DEBUG": lua.LNumber(0), "LOG_VERBOSE": lua.LNumber(1), "LOG_NOTICE": lua.LNumber(2), "LOG_WARNING": lua.LNumber(logWarning),
	"REPL_NONE": lua.LNumber(0), "REPL_AOF": lua.LNumber(1), "REPL_SLAVE": lua.LNumber(2), "REPL_REPLICA": lua.LNumber(2),
	"REPL_ALL": lua.LNumber(replicateAll), "REDIS_VERSION": lua.LString("7.0.15"), "REDIS_VERSION_NUM": lua.LNumber(0x07000f),
}

var redisFunctions = functions{
	"call": func(m *machine) int {
		v := callHost(m)
		if _, failed := errorText(v); failed {
			m.Error(v, 0)
		}
		return m.results(v)
	},
	"pcall": func(m *machine) int { return m.results(callHost(m)) },
	"status_reply": func(m *machine) int {
		return replyTable(m, "ok", func(text string) string { return text })
	},
	"error_reply": func(m *machine) int {
		return replyTable(m, "err", func(text string) string {
			if text = strings.TrimPrefix(text, "-"); !strings.Contains(text, " ") {
				text = "ERR " + text
			}
			return strings.TrimRight(text, "\r\n")
		})
	},
	"sha1hex": func(m *machine) int {
		require(m, m.GetTop() == 1, "ERR wrong number of arguments")
		text := ""
		if lua.LVCanConvToString(m.Get(1)) {
			text = m.text(1)
		}
		return m.results(lua.LString(Sum([]byte(text))))
	},
	"setresp": func(m *machine) int {
		version := m.optional(1, 0)
		require(m, version == 2 || version == 3, "ERR RESP version must be 2 or 3.")
		m.version = version
		return 0
	},
	// The message is dropped: it may have the contents of a session.
	"log": func(m *machine) int {
		require(m, m.GetTop() >= 2, "ERR redis.log() requires two arguments or more.")
		require(m, m.integer(1) >= 0 && m.integer(1) <= logWarning, "ERR Invalid debug level.")
		return 0
	},
	// All effects of a script are replicated, whatever it asks for.
	"replicate_commands": func(m *machine) int { return m.results(lua.LTrue) },
	"set_repl": func(m *machine) int {
		require(m, m.integer(1)&^replicateAll == 0, "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.")
		return 0
	},
	// Every client may call every command, and there is no debugger.
	"acl_check_cmd": func(m *machine) int { return m.results(lua.LTrue) },
	"breakpoint":    func(m *machine) int { return m.results(lua.LFalse) },
	"debug":         func(*machine) int { return 0 },
}

// require raises an error in the form of a command's, unless a condition holds.
func require(m *machine, ok bool, text lua.LString) {
	if !ok {
		m.Error(m.tagged("err", text), 0)
	}
}

func replyTable(m *machine, tag string, edit func(string) string) int {
	text, ok := m.Get(1).(lua.LString)
	if !ok || m.GetTop() != 1 {
		return m.results(m.tagged("err", lua.LString("ERR wrong number or type of arguments")))
	}
	m.charge(len(text))
	return m.results(m.tagged(tag, lua.LString(edit(string(text)))))
}

// callHost runs the command in the arguments, and returns its reply.
func callHost(m *machine) lua.LValue {
	args := make([][]byte, m.GetTop())
	if len(args) == 0 {
		return m.tagged("err", lua.LString("ERR Please specify at least one argument for this redis lib call"))
	}
	for i := range args {
		text, ok := m.Get(i + 1).(lua.LString)
		if n, isNumber := m.Get(i + 1).(lua.LNumber); isNumber {
			text = lua.LString(resp.FormatFloat(float64(n), 17))
		} else if !ok {
			return m.tagged("err", lua.LString("ERR Lua redis lib command arguments must be strings or integers"))
		}
		m.charge(slotSize + len(text))
		args[i] = []byte(text)
	}
	reply, err := m.host(args)
	if err != nil {
		m.stop(err)
	}
	if m.charge(len(reply)); m.version == 2 {
		reply = resp.ForVersion2(reply, 0)
	}
	return m.readReply(&reply)
}
