// Package agent builds an agent, starts it and stops it.
//
// New builds the parts in order: each gets those before it. Run starts them in stages and
// stops these in reverse. It promises that New binds every port before any other agent
// hears of this one, that a failed New leaves nothing behind, and that Run returns when
// all goroutines have ended.
//
// It decides nothing. Membership and leadership are in agent/cluster, sessions are in
// agent/sessions, the instances beside this agent in agent/services, what browsers reach in
// agent/frontend, how an agent stops or leaves in agent/lifecycle, and what it reports of
// itself in agent/status. The parts follow changes of the configuration and of members
// through values that they watch.
//
// These parts connect the areas: proxy, redis, httpapi, store, ring, catalog, mesh, protocol, auth and
// telemetry. Each area's doc.go says where to start reading.
//
// No two locks of different parts are held at once, except for the session engine's:
// under it only the transport's queue of one peer is locked.
package agent
