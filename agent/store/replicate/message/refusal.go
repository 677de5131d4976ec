package message

import (
	"time"

	"github.com/rondel-project/rondel/agent/store/session"
)

const retryAfter = time.Second

// Unavailable returns the response to a request that was not done and can be sent
// again.
func Unavailable(code, msg string) *session.Response {
	r := session.Fail(session.Unavailable, code, msg)
	r.RetryAfter = retryAfter
	return r
}

// UnknownOutcome returns the response to a change that may or may not happen.
func UnknownOutcome() *session.Response {
	return session.Fail(session.UnknownOutcome, "outcome_unknown",
		"the change was not confirmed in time, and may or may not have happened: send it again with the same Idempotency-Key")
}

// Retry returns the response to a member that is not the owner's: the agent that sent the
// request finds the owner again. A relay responds so too, and then the write may have been done.
func Retry() *session.Response { return session.Fail(session.Retry, "not_owner", "ask the owner") }

// CodeOwnerLost is the error code of OwnerLost.
const CodeOwnerLost = "owner_lost"

// OwnerLost returns the response to a write whose slot got another owner: the next one may have it.
func OwnerLost() *session.Response {
	return session.Fail(session.UnknownOutcome, CodeOwnerLost, "the owner changed during the write")
}

// StoreUnavailable returns the response to a request that was not done because an external store has failed.
func StoreUnavailable() *session.Response {
	return Unavailable("store_unavailable", "the store of sessions, a directory or a database, has failed, or has no intact copy of this session; the agent's log has the reason")
}

// CodeLate is the error code of Late.
const CodeLate = "late"

// Late returns the response to a write that has arrived after its Forward.Until. The reply has the time, so
// the sender can send it again at once.
func Late() *session.Response { return session.Fail(session.Retry, CodeLate, "the request is too old") }

// CodeLarge is the error code of Large.
const CodeLarge = "large"

// Large returns the response that goes ahead of one of so many bytes, which takes its time.
func Large(size int) *session.Response {
	return &session.Response{Status: session.Retry, Code: CodeLarge, Length: size}
}
