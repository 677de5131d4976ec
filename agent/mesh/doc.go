// Package mesh is the area of members, and of what passes between them. Its code is in:
//
//	member  what identifies and describes a member
//	gossip  which members are present, and what each one publishes
//	wire    the encrypted port between agents
//	rpc     the calls over that port
//	tunnel  connections over that port to another machine's instances
//
// Start with member/member.go, then wire/doc.go. The area decides nothing about slots or sessions.
package mesh
