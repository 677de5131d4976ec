package link

import "time"

// A probe that nobody answers sends so many packets in this time.
const (
	Probes    = 3
	ProbeTime = 150 * time.Millisecond
)

// InUseError says that another machine has answered a probe.
type InUseError struct {
	Hardware string // its MAC address
	Sent     int    // packets of the probe
}

func (e *InUseError) Error() string {
	return "the address is in use by " + e.Hardware + ", which is not a member or cannot be reached"
}

// Claim is another member's probe for an address, or its announcement of it.
type Claim struct {
	// Holds is true for an announcement.
	Holds bool
	// Rank and Reach are the numbers that the sender has passed to Probe or Announce.
	Rank  uint8
	Reach int8
	// Hardware is the MAC address of a holder.
	Hardware string
}
