// Package command has what each Redis command does to its key: pure functions from the key's
// value and the command's arguments to a reply and a change.
//
// The owner of a session runs commands that write, in agent/store/session. Those that only read
// run there, or at the agent that the client is connected to. So both
// give the same answers. Commands about connections are in agent/redis.
//
// A command about several keys is a MultiKey if it treats them one by one, and otherwise a Compound.
//
// Its tests send random commands to a real Redis, and expect the same replies here.
//
// A script is a command, too: eval.go runs it on a Draft of its key. So are the writes of a client's pipeline
// to one key, in pipeline.go.
//
// Replies are encoded for version 3 of the protocol, with the additions in package resp.
package command
