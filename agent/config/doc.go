// Package config reads the configuration of an agent.
//
// Runtime holds all options. Each is one field, whose tags give its name, its
// default, its rule and whether a running agent can take over a change (see
// package option). Load fills in defaults, files in the order given, the
// environment and flags; the later value wins. Lists replace one another; service
// and route blocks of one name merge option by option.
//
// It promises to report every problem at once, each with the place where it was
// written, the option, the value and the rule, and the same verdict for all sources
// of a value. `rondel validate` and the start of an agent both call Load.
//
// It limits the size, nesting and numbers of a text before HCL's parser and evaluator get it, so
// that no file or entry ends or stalls a running agent.
//
// It opens no connections. The caller passes the addresses of the machine and the
// environment. It reads only the files that the configuration names.
package config
