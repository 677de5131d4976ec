package script

import (
	"fmt"

	lua "github.com/yuin/gopher-lua"

	"github.com/rondel-project/rondel/agent/redis/resp"
)

// maxReply bounds a script's reply, which has to fit into a message between two agents.
const maxReply = 8 << 20

// tagged returns a table with one entry, which is how scripts see replies that Lua has no type for.
func (m *machine) tagged(tag string, v lua.LValue) *lua.LTable {
	t := m.table(0)
	t.RawSetString(tag, v)
	return t
}

// untag returns an entry of a value that may be a table.
func untag[T lua.LValue](v lua.LValue, tag string) (entry T, ok bool) {
	if t, isTable := v.(*lua.LTable); isTable {
		entry, ok = t.RawGetString(tag).(T)
	}
	return entry, ok
}

func errorText(v lua.LValue) (string, bool) {
	text, ok := untag[lua.LString](v, "err")
	return string(text), ok
}

// readReply consumes a command's reply, and converts it for the script.
func (m *machine) readReply(replies *[]byte) lua.LValue {
	var item resp.Item
	if item, *replies = resp.Next(*replies); item.Elements < 0 {
		return lua.LFalse
	}
	switch text := lua.LString(item.Text); item.Kind {
	case '$':
		return text
	case '+':
		return m.tagged("ok", text)
	case '-':
		return m.tagged("err", text)
	case '_', resp.NullArray:
		return lua.LNil
	case ':':
		f, _ := asNumber(text)
		return lua.LNumber(f)
	case ',':
		f, _ := asNumber(text)
		return m.tagged("double", lua.LNumber(f))
	}
	t := m.table(item.Elements)
	switch item.Kind {
	case '%':
		for range item.Elements / 2 {
			m.set(t, m.readReply(replies), m.readReply(replies))
		}
		return m.tagged("map", t)
	case '~':
		for range item.Elements {
			m.set(t, m.readReply(replies), lua.LTrue)
		}
		return m.tagged("set", t)
	}
	for i := range item.Elements {
		m.set(t, lua.LNumber(i+1), m.readReply(replies))
	}
	return t
}

// appendReply converts the result of a script for the client.
func (m *machine) appendReply(out []byte, v lua.LValue, depth int) []byte {
	switch m.step(); v := v.(type) {
	case lua.LString:
		out = resp.AppendBulk(out, string(v[:min(len(v), maxReply)]))
	case lua.LNumber:
		out = resp.AppendInt(out, truncate(float64(v)))
	case *lua.LTable:
		out = m.appendTable(out, v, depth+1)
	default:
		if v.Type() == lua.LTBool && m.version == 3 {
			out = fmt.Appendf(out, "#%.1s\r\n", v.String())
		} else if v == lua.LTrue {
			out = resp.AppendInt(out, 1)
		} else {
			out = resp.AppendNull(out)
		}
	}
	if len(out) > maxReply {
		m.stop(fmt.Errorf("%w: its reply exceeds the limit of %d MiB", ErrLimit, maxReply>>20))
	}
	return out
}

func (m *machine) appendTable(out []byte, t *lua.LTable, depth int) []byte {
	if depth > maxNesting {
		return resp.AppendError(out, "ERR reached lua stack limit")
	}
	if out, ok := appendScalar(out, t); ok {
		return out
	}
	var elements []lua.LValue
	if inner, ok := untag[*lua.LTable](t, "map"); ok {
		for key, value := range entries(inner) {
			elements = append(elements, key, value)
		}
		out = resp.AppendMap(out, len(elements)/2)
	} else if inner, ok := untag[*lua.LTable](t, "set"); ok {
		for key := range entries(inner) {
			elements = append(elements, key)
		}
		out = resp.AppendSet(out, len(elements))
	} else {
		for i := 1; t.RawGetInt(i) != lua.LNil; i++ {
			elements = append(elements, t.RawGetInt(i))
		}
		out = resp.AppendArray(out, len(elements))
	}
	m.charge(slotSize * len(elements))
	for _, v := range elements {
		out = m.appendReply(out, v, depth)
	}
	return out
}

// appendScalar appends a table that stands for a reply without elements.
func appendScalar(out []byte, t *lua.LTable) (_ []byte, ok bool) {
	if text, ok := errorText(t); ok {
		return resp.AppendError(out, text), true
	}
	if text, ok := untag[lua.LString](t, "ok"); ok {
		return resp.AppendStatus(out, string(text)), true
	}
	if f, ok := untag[lua.LNumber](t, "double"); ok {
		return resp.AppendDouble(out, float64(f)), true
	}
	if text, ok := untag[lua.LString](t, "big_number"); ok {
		return resp.AppendBigNumber(out, string(text)), true
	}
	verbatim := t.RawGetString("verbatim_string")
	format, hasFormat := untag[lua.LString](verbatim, "format")
	if text, ok := untag[lua.LString](verbatim, "string"); ok && hasFormat {
		return fmt.Appendf(out, "=%d\r\n%s:%s\r\n", len(text)+4, string(format + "   ")[:3], string(text)), true
	}
	return out, false
}
