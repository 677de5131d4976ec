// Package catalog holds the instances of all services: those of this agent, from the
// configuration and the API, and those of all other members, from gossip.
//
// Local owns this agent's registrations, with the states of their checks, maintenance
// and drain, and the file that stores them. Catalog owns the instances of all members;
// reading it takes no lock while nothing changes. Both exchange records with gossip,
// whose codec is here.
//
// It promises that an acknowledged change is on disk, that the agent does not start with
// a damaged file, and that an instance is critical if its member has failed or left.
//
// It runs no checks, looks up no names, sends nothing and chooses no instance for a request.
//
// Packages below it: check runs the health checks, load measures the machine, and outcomes finds the
// instances at which users get errors. Start with instance.go, then local.go.
package catalog
