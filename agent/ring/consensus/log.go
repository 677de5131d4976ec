package consensus

import (
	"fmt"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/internal/throttle"
)

// raftLog is the logger that Raft gets. Raft repeats several times a second that a
// server does not respond; here each message about each server is logged once a
// minute. Raft's Info becomes Debug: the agent itself logs changes of the leader.
type raftLog struct {
	hclog.Logger
	kinds *throttle.Kinds
}

func newRaftLog(log hclog.Logger) raftLog { return raftLog{log, &throttle.Kinds{}} }

// isRoutine reports whether Raft logs a message in every healthy cluster that starts
// or that a server joins or leaves.
func isRoutine(msg string) bool {
	switch msg {
	case "heartbeat timeout reached, starting election",
		"no known peers, aborting election",
		"not part of stable configuration, aborting election",
		"rejecting pre-vote request since node is not in configuration",
		"failed to get previous log",
		"appendEntries rejected, sending older logs",
		"failed to accept connection",
		"failed to decode incoming command":
		return true
	}
	return false
}

// Info implements hclog.Logger.
func (l raftLog) Info(msg string, args ...any) { l.Debug(msg, args...) }

// Warn implements hclog.Logger.
func (l raftLog) Warn(msg string, args ...any) {
	if isRoutine(msg) {
		l.Debug(msg, args...)
		return
	}
	kind := msg
	for i := 0; i+1 < len(args); i += 2 {
		if args[i] == "peer" || args[i] == "id" {
			kind += fmt.Sprint(" ", args[i+1])
		}
	}
	l.kinds.Log(l.Logger, hclog.Warn, kind, msg, args...)
}

// Error implements hclog.Logger. What Raft calls an error is mostly a server that does
// not respond; Run returns errors of the disk.
func (l raftLog) Error(msg string, args ...any) { l.Warn(msg, args...) }

// With implements hclog.Logger.
func (l raftLog) With(args ...any) hclog.Logger { return raftLog{l.Logger.With(args...), l.kinds} }

// Named implements hclog.Logger.
func (l raftLog) Named(name string) hclog.Logger { return raftLog{l.Logger.Named(name), l.kinds} }

// ResetNamed implements hclog.Logger.
func (l raftLog) ResetNamed(name string) hclog.Logger {
	return raftLog{l.Logger.ResetNamed(name), l.kinds}
}
