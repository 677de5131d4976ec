// Package verdict evaluates the health of a cluster as one agent sees it. The health endpoint, the
// overview and the metric behind the alerts all show its findings.
//
// It allows a restart only if one more member can stop without costing
// the majority or a session. It is a pure function of what the agent knows, and does no I/O.
package verdict
