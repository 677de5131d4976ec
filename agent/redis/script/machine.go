package script

import (
	"context"
	"fmt"
	"slices"
	"strings"

	lua "github.com/yuin/gopher-lua"

	"github.com/rondel-project/rondel/agent/redis/resp"
)

// Host runs a command for a script. An error stops the script, which cannot catch it.
type Host func(args [][]byte) (reply []byte, err error)

// machine is an interpreter that runs one script after another.
type machine struct {
	*lua.LState
	globals *lua.LTable
	shared  map[*lua.LTable]bool // read-only, since the next script sees them
	null    lua.LValue           // cjson.null
	main    *lua.LFunction
	budget  budget
	run
}

// run is the state of one script.
type run struct {
	program    *Program
	keys, args [][]byte
	reply      []byte
	host       Host
	version    int    // of the protocol, from redis.setresp
	seed       uint64 // of math.random; 0: none yet
	json       jsonOptions
	line       int // of the last error
}

// functions are those of a library, by name. Each returns the number of its results.
type functions map[string]func(*machine) int

// Run runs the program and returns its reply, which may be an error. If err is not nil, the script
// was stopped and the effects of its commands must be dropped.
func (p *Program) Run(ctx context.Context, limits *Limits, host Host, keys, args [][]byte) (reply []byte, err error) {
	m, ok := limits.machines.Get().(*machine)
	if !ok {
		m = newMachine(limits)
	}
	b := &m.budget
	b.begin(ctx)
	m.run = run{host: host, version: 2, json: defaultJSON, program: p, keys: keys, args: args}
	m.Push(m.main)
	failure := m.protect(0)
	if reply = m.reply; failure != nil {
		text, ok := errorText(failure)
		if !ok {
			text = "ERR " + asText(failure)
		}
		reply = resp.AppendError(nil, fmt.Sprintf("%.65536s script: %s, on @%s:%d.", text, p.Sum, chunkName, m.line))
	}
	if err = b.err; b.end() && err == nil { // else its stack may be in any state
		m.run = run{}
		limits.machines.Put(m)
	}
	return reply, err
}

// runProgram is the function at the bottom of the stack.
func runProgram(m *machine) int {
	m.globals.RawSetString("KEYS", m.list(m.keys))
	m.globals.RawSetString("ARGV", m.list(m.args))
	m.reply = m.appendReply(nil, m.call(m.NewFunctionFromProto(m.program.code)), 0)
	return 0
}

func (m *machine) list(texts [][]byte) *lua.LTable {
	t := m.table(len(texts))
	for _, text := range texts {
		m.charge(len(text))
		t.Append(lua.LString(text))
	}
	return t
}

// protect calls the function below some arguments on the stack, and returns its error or nil.
func (m *machine) protect(args int) (failure lua.LValue) {
	if protectedCall(m.LState, args, func() { failure, m.line = m.Get(1), m.lineOf(1) }) {
		return nil
	}
	if failure == nil || strings.HasSuffix(failure.String(), "registry overflow") {
		if failure = lua.LNil; m.budget.err == nil {
			m.budget.err = fmt.Errorf("%w: stack overflow, the limit is %d calls and %d values", ErrLimit, m.budget.limits.Calls, maxValues)
		}
	}
	return failure
}

// lineOf returns the current line of the innermost Lua function from a level of the stack on.
func (m *machine) lineOf(level int) int {
	for frame, ok := m.GetStack(level); ok; frame, ok = m.GetStack(level) {
		if _, err := m.GetInfo("l", frame, nil); err == nil && frame.CurrentLine > 0 {
			return frame.CurrentLine
		}
		level++
	}
	return 0
}

// borrowed are the global functions of gopher-lua that scripts get unchanged.
var borrowed = []string{"_VERSION", "getmetatable", "ipairs", "next", "pairs", "rawequal", "select", "type"}

// unsupported are the globals that only Redis has.
var unsupported = []string{"cmsgpack", "coroutine", "loadstring", "load", "getfenv", "setfenv", "gcinfo", "newproxy"}

func newMachine(limits *Limits) *machine {
	m := &machine{shared: map[*lua.LTable]bool{}, LState: lua.NewState(lua.Options{
		SkipOpenLibs: true, CallStackSize: limits.Calls, RegistrySize: 512, RegistryGrowStep: 8192, RegistryMaxSize: maxValues,
	})}
	lua.OpenBase(m.LState)
	lua.OpenMath(m.LState)
	m.SetTop(0)
	m.null, m.main, m.budget.limits = m.NewUserData(), m.function(runProgram), limits
	m.SetContext(&m.budget)
	m.globals = m.library(baseFunctions, map[string]lua.LValue{
		"bit":    m.library(bitFunctions, nil),
		"cjson":  m.library(jsonFunctions, m.jsonValues()),
		"math":   m.library(mathFunctions, borrowMath(m)),
		"redis":  m.library(redisFunctions, redisConstants),
		"string": m.library(stringFunctions, nil),
		"struct": m.library(structFunctions, nil),
		"table":  m.library(tableFunctions, nil),
	})
	for _, name := range borrowed {
		m.globals.RawSetString(name, m.GetGlobal(name))
	}
	m.globals.RawSetString("_G", m.globals)
	m.globals.Metatable = m.library(functions{"__index": func(m *machine) int {
		if slices.Contains(unsupported, m.text(2)) {
			m.stop(fmt.Errorf("ERR '%s' is not supported in scripts; nothing was written", m.text(2)))
		}
		return m.fail("Script attempted to access nonexistent global variable '%s'", m.text(2))
	}}, nil)
	m.SetMetatable(lua.LString(""), m.library(stringArithmetic, map[string]lua.LValue{"__index": m.globals.RawGetString("string")}))

	// The environment holds only the operators, so that every assignment to a global is a new entry.
	m.Env = m.library(operators, nil)
	m.Env.Metatable = m.library(functions{"__newindex": func(m *machine) int { return m.fail(errReadOnly) }},
		map[string]lua.LValue{"__index": m.globals})
	return m
}

// library returns a read-only table.
func (m *machine) library(all functions, values map[string]lua.LValue) *lua.LTable {
	t := m.CreateTable(0, len(all)+len(values))
	for name, v := range values {
		t.RawSetString(name, v)
	}
	for name, f := range all {
		t.RawSetString(name, m.function(f))
	}
	m.shared[t] = true
	return t
}

func (m *machine) function(f func(*machine) int) *lua.LFunction {
	return m.NewFunction(func(*lua.LState) int { return f(m) })
}

// call returns the first result of a function.
func (m *machine) call(f lua.LValue, args ...lua.LValue) lua.LValue {
	m.Push(f)
	m.Call(m.results(args...), 1)
	result := m.Get(-1)
	m.Pop(1)
	return result
}

// results pushes values, and returns their number.
func (m *machine) results(values ...lua.LValue) int {
	for _, v := range values {
		m.Push(v)
	}
	return len(values)
}

// fail raises an error. It does not return.
func (m *machine) fail(format string, args ...any) int {
	m.RaiseError(format, args...)
	return 0
}
