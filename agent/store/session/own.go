package session

import (
	"strings"

	"github.com/rondel-project/rondel/agent/ring"
)

// ownPrefix begins the ids that applications choose. Then follow 16 to 128 letters, digits, hyphens
// and underscores.
const ownPrefix = "app:"

// IsOwn reports whether an application has chosen the id: some frameworks cannot wait until the
// cluster has issued one. The proxy accepts no such ids from browsers.
func (id ID) IsOwn() bool {
	rest, ok := strings.CutPrefix(string(id), ownPrefix)
	return ok && len(rest) >= 16 && len(rest) <= 128 && !strings.ContainsFunc(rest, func(r rune) bool {
		return (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && (r < '0' || r > '9') && r != '-' && r != '_'
	})
}

func (id ID) ownSlot() ring.Slot { return ring.Slot(KeySlot(string(id)) / (KeySlots / ring.Slots)) }
