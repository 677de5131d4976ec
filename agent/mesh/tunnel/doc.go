// Package tunnel connects a proxy with an instance that listens only on its own
// machine, through the agent there: authenticated and encrypted like everything
// else between agents.
//
// It owns the request for a tunnel, its response, the forwarding of bytes, and the connections
// that tunnels share. A tunnel is a stream of package mux, or a connection of its own where an agent
// has no event loops.
//
// It promises that only instances which are registered with the agent can be reached, that
// each side learns whether the other one has ended normally or has failed, and that an idle
// tunnel has no large buffers.
//
// It does not pool tunnels, does not retry requests, and does not read the forwarded bytes.
package tunnel
