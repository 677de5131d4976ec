// Package gossip keeps the list of members and distributes the records that each
// member publishes about itself.
//
// It wraps memberlist. It owns the list of members with their status, the records,
// the file of known peers, and the gossip port. What it promises:
//
//   - A member that is killed is Failed everywhere within the time of the profile;
//     a member that restarts within that time is recognized by its new boot. Failed
//     and Left members stay in the list.
//   - Failed members are dialled without end, so that the two sides of a partition
//     become one cluster again when it heals.
//   - One name belongs to one member id. A new agent whose name is taken stops with
//     ErrNameTaken; the existing member is not disturbed.
//   - Agents of another cluster, or with other keys, are refused at the first byte
//     of a connection, and both sides learn why.
//   - The records of one member are applied by all others in the order in which
//     that member wrote them; a gap is filled by fetching all of them. Callbacks get
//     the newest value of a key, and may skip older ones.
//   - No callback is called with a lock held or from within memberlist.
//
// The package decides nothing about slots: that is the work of agent/ring/leader. A member
// that gossip calls Alive may still be out of this agent's reach. All messages are
// encrypted, and none contains sessions. memberlist's goroutines start in New and end
// up to a few seconds after Run or Close has returned, when their timers expire.
package gossip
