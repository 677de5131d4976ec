// Package option reads the options that the agent's parts declare as fields of
// plain structs. One declaration carries the name, the default, the rule and
// whether a running agent can take over a change:
//
//	type Session struct {
//		TTL time.Duration `opt:"ttl,reload" default:"30m" rule:"1s..8760h"`
//	}
//
// It owns the meaning of these tags and the text form of values, so that files,
// flags, the environment and the HTTP API get the same verdict. A struct without
// an opt tag adds its options to those around it; one with a tag is a section.
//
// A rule is a list of alternatives between bars: words ("http1|h2") or ranges
// ("0|1s..1h"). Rules that concern several options are functions of the part.
//
// An option that can hold a secret has the tag "secret", which every output follows: see Secrecy.
//
// Where a new option goes, and what else belongs to it, is in .github/CONTRIBUTING.md.
//
// The package knows no files, no flags and no part of the agent.
package option
