// Package doctor finds out why a cluster does not work, and says what to do.
//
// On request every member probes every other one with new connections, and the addresses that it
// should join. That needs neither a leader nor a table. The checks of the machine also work without
// an agent. The package repairs nothing, and leaves the cluster's health to package verdict, whose
// findings it includes.
package doctor
