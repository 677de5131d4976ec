package link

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
