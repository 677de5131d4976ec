// Package services keeps the instances of services beside this agent: their registrations,
// the addresses of their host names, their health checks, what is published about them,
// and the local end of tunnels to them.
//
// It promises that no instance is published any more when the agent stops. All members'
// instances are in agent/catalog; agent/frontend sends requests to them.
package services
