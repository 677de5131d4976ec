// Package tunnel forwards bytes between a client and an instance, after both have switched
// protocols, until both have ended.
//
// The steps of a [Tunnel] are in tunnel.go. What calls them is in loop.go, for the ends in an
// event loop, and in goroutine.go, for tunnels that cannot be there. A [Set] has the tunnels of
// one event loop, or all with goroutines.
//
// What it promises:
//
//   - Nothing is read from one side that the other does not receive. A waiting tunnel has no
//     buffer in a loop, and small ones in goroutines.
//   - If one side closes its half, the other half continues.
//   - A tunnel ends when nothing has passed for Idle, or when a side receives nothing for Stuck.
//   - A close frame of the proxy stands between two frames of the instance.
//
// It does not know how a tunnel begins: package forward does.
package tunnel
