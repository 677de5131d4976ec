// Package settings has what Redis clients read with CONFIG GET and change with CONFIG SET. It accepts a
// value only if the agent then behaves as the client has asked.
package settings
