package session

import "time"

// A RENAME between two slots claims the old key while it writes the new one (W10). Other writes of a claimed key wait, so
// of two clients only one renames it. The claim is the operation that made the key's version. It therefore travels
// with the record, outlasts a failover, and ends with the next version.

// The steps of such a RENAME. Request.Name of a Run says which one it is.
const (
	ClaimStep  = "claim"  // claims the key if it exists
	CopyStep   = "copy"   // writes the new key
	FinishStep = "finish" // passes the claim that IfMatch names, and ends it
)

// CodeClaimed is the code of a write that has changed nothing because its key is claimed.
const CodeClaimed = "claimed"

// claimTime is how long a claim lasts if its agent fails. It is longer than a failover, and shorter than the time
// for which agents repeat a write.
const claimTime = 8 * time.Second

// claimReply is the result of a claim, which no other operation with Op.Auto unset can have.
const claimReply = "+CLAIMED\r\n"

func (q *Request) isStep(step string) bool { return q.Kind == Run && q.Name == step }

func isClaimed(h *Header, ops []Op, now int64) bool {
	if len(ops) == 0 || h.Dead {
		return false
	}
	last := &ops[len(ops)-1]
	return !last.Auto && last.Ver == h.Ver && last.Value == claimReply && time.Duration(now-last.At) < claimTime
}

// IsClaimed reports whether a RENAME has claimed the key.
func (e *Entry) IsClaimed(now int64) bool { return isClaimed(&e.Header, e.Ops(), now) }

// CheckClaim returns the response to a write that has to wait for a claim, or nil. The record may be nil.
func CheckClaim(rec *Record, req *Request, now int64) *Response {
	const text = "the key is being renamed; try again"
	switch {
	case rec == nil || !isClaimed(&rec.Header, rec.Ops, now) || req.isStep(FinishStep):
		return nil
	case req.isStep(ClaimStep), req.isStep(CopyStep): // it must not wait while it has a claim itself
		return Fail(Conflict, CodeClaimed, text)
	}
	return Fail(Unavailable, CodeClaimed, text)
}
