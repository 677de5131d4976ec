package script

import (
	"reflect"
	"unsafe"

	lua "github.com/yuin/gopher-lua"
)

// This file reaches fields that gopher-lua does not export. Every test fails if one of them changes.

var (
	arrayOf      = field[lua.LTable, []lua.LValue]("array")
	hashOf       = field[lua.LTable, map[lua.LValue]lua.LValue]("dict") // without the strings
	hasHandler   = field[lua.LState, bool]("hasErrorFunc")
	openUpvalues = field[lua.LState, *lua.Upvalue]("uvcache") // a list, from the bottom of the stack up
	nextUpvalue  = field[lua.Upvalue, *lua.Upvalue]("next")
)

func field[S, F any](name string) func(*S) *F {
	f, _ := reflect.TypeFor[S]().FieldByName(name)
	if f.Type != reflect.TypeFor[F]() {
		panic("gopher-lua has changed its field " + name)
	}
	return func(s *S) *F { return (*F)(unsafe.Add(unsafe.Pointer(s), f.Offset)) }
}

// arrayLength returns the slots in a table's array part. Unlike Len it counts the nils at the end.
func arrayLength(t *lua.LTable) int { return len(*arrayOf(t)) }

// protectedCall is PCall with Lua's treatment of closures: an error closes the upvalues of the
// functions that it ends, and no others. gopher-lua closes none with a handler, and all without.
// It reports false after an error, and has then called onError unless the stack is full.
func protectedCall(l *lua.LState, args int, onError func()) (ok bool) {
	deeper := openUpvalues(l)
	for *deeper != nil {
		deeper = nextUpvalue(*deeper)
	}
	defer func() {
		*hasHandler(l) = true // of the call around this one
		// PCall panics if there is no room for the handler.
		if p := recover(); p != nil {
			if _, isLua := p.(*lua.ApiError); !isLua {
				panic(p)
			}
		}
	}()
	return l.PCall(args, lua.MultRet, l.NewFunction(func(*lua.LState) int {
		for ; *deeper != nil; *deeper = *nextUpvalue(*deeper) {
			(*deeper).Close()
		}
		onError()
		return 1
	})) == nil
}
