// Package sessions puts the sessions of one agent together: the engine that replicates
// them, the store that keeps them on disk, and the transport that carries the engine's
// messages to other members.
//
// It promises that an operation which the HTTP API starts is answered once, and counted.
// What the engine does with it is in agent/store/replicate.
package sessions
