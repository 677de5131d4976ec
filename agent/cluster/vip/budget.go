package vip

import (
	"sync"
	"time"
)

// packetsPerSecond limits a member's probes and announcements in any one second. A switch that inspects ARP
// disables a port above 15, and also counts the kernel's packets.
const packetsPerSecond = 8

// budget is what the addresses of one IP version may send together.
type budget struct {
	mu       sync.Mutex
	sent     []time.Time // of the last second's packets, in order
	reserved int
}

// spend calls send if there is room for so many packets, and reports whether there was. send returns how many
// it has sent. Nobody waits for room, since renewals and heartbeats must go on.
func (b *budget) spend(room int, send func() int) bool {
	if !b.reserve(room) {
		return false
	}
	sent := send()
	b.mu.Lock()
	defer b.mu.Unlock()
	b.reserved -= room
	for range sent {
		b.sent = append(b.sent, time.Now())
	}
	return true
}

func (b *budget) reserve(room int) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	for len(b.sent) > 0 && time.Since(b.sent[0]) > time.Second {
		b.sent = b.sent[1:]
	}
	if len(b.sent)+b.reserved+room > packetsPerSecond {
		return false
	}
	b.reserved += room
	return true
}
