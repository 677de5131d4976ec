package affinity

import "github.com/rondel-project/rondel/agent/proxy/route"

// Reason is why an instance was chosen, as the access log names it.
type Reason string

const (
	reasonBound      Reason = "bound"       // the client's cookie names it
	reasonLearned    Reason = "learned"     // the application's id is bound to it
	reasonOwner      Reason = "owner"       // it is at the owner of the client's session
	reasonSuccessor  Reason = "successor"   // it is at a successor of that owner
	reasonSession    Reason = "session"     // it was computed from the session id
	reasonMoved      Reason = "moved"       // an operator evens out the clients, and its own had too many
	reasonZone       Reason = "zone"        // it is in this agent's zone, and the client's own is not
	reasonQueue      Reason = "queue"       // it was the first to have room for a waiting request
	reasonBackup     Reason = "backup"      // there is no other
	reasonHome       Reason = "here"        // it is at the member whose own address the client used
	reasonLastResort Reason = "last_resort" // it refused a connection just now, as did all others
)

// balanceReason is for what a route's balance has chosen: the balance's name.
func balanceReason(r *route.Route, hashKey []byte) Reason {
	if r.Balance == route.Hash && len(hashKey) == 0 {
		return Reason(r.HashFallback)
	}
	return Reason(r.Balance)
}
