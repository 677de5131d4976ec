// Package keystate has what an owner knows about Redis keys beside their records: the tickets of
// WATCH, and the operations that it took over with a slot.
//
// Neither is replicated or stored. The owner drops both when it closes the slot.
package keystate
