// Package deploy is `rondel deploy`: it switches an instance to a new version of its application.
//
// The command watches the new version and switches back. The agent keeps no state of a deployment before the switch, so a command that is killed leaves
// nothing behind, and one whose agent restarts continues. It starts and stops no processes.
package deploy
