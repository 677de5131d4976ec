// Package monitor shows the commands of an agent's Redis clients to those that have sent MONITOR, without
// passwords. Each is a message without a channel, so a slow monitor is closed as a slow subscriber is.
package monitor
