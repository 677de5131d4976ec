package httpapi

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net/http"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/rondel-project/rondel/agent/httpapi/jsontext"
	"github.com/rondel-project/rondel/agent/store/session"
	"github.com/rondel-project/rondel/api"
)

// failure returns the error that is answered with a status and a code.
func failure(status int, code api.Code, format string, args ...any) *api.Error {
	return &api.Error{StatusCode: status, Code: code, Message: fmt.Sprintf(format, args...)}
}

func badRequest(format string, args ...any) *api.Error {
	return failure(http.StatusBadRequest, api.CodeBadRequest, format, args...)
}

// toAPI gives every error its status and code, and logs internal ones.
func (s *Server) toAPI(e *endpoint, method string, err error) *api.Error {
	var coded *api.Error
	status, code := http.StatusInternalServerError, api.CodeInternal
	switch {
	case errors.As(err, &coded):
		status = coded.StatusCode
	case errors.Is(err, session.ErrForeignID):
		return engineError(session.Fail(session.NotFound, "", ""))
	case errors.Is(err, session.ErrUnknownKey):
		return failure(http.StatusServiceUnavailable, api.CodeUnavailable, "this agent does not know the key of the id yet; try again")
	case errors.Is(err, api.ErrDuration):
		status, code = http.StatusBadRequest, api.CodeBadDuration
	case errors.Is(err, ErrInvalid):
		status, code = http.StatusBadRequest, api.CodeBadRequest
	case errors.Is(err, ErrNotFound):
		status, code = http.StatusNotFound, api.CodeNotFound
	case errors.Is(err, ErrConflict):
		status, code = http.StatusConflict, api.CodeConflict
	case errors.Is(err, ErrUnavailable), errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		status, code = http.StatusServiceUnavailable, api.CodeUnavailable
	}
	if status == http.StatusInternalServerError {
		s.log.Error("request failed", "method", method, "route", e.route(), "error", err)
	}
	if coded != nil {
		return coded
	}
	return failure(status, code, "%s", err)
}

// engineErrors say how a status of the session engine is answered if its response does
// not say more.
var engineErrors = map[session.Status]api.Error{
	session.NotFound:        {StatusCode: http.StatusNotFound, Code: api.CodeUnknownSession, Message: "no session has this id: it has ended, or the id is wrong"},
	session.NoAttr:          {StatusCode: http.StatusNotFound, Code: api.CodeUnknownAttribute, Message: "the session has no such attribute"},
	session.Invalid:         {StatusCode: http.StatusBadRequest, Code: api.CodeBadRequest, Message: "the request is malformed"},
	session.Conflict:        {StatusCode: http.StatusConflict, Code: api.CodeConflict, Message: "the session's state forbids this"},
	session.VersionMismatch: {StatusCode: http.StatusPreconditionFailed, Code: api.CodeVersionMismatch, Message: "the session has changed; read it again"},
	session.TooLarge:        {StatusCode: http.StatusRequestEntityTooLarge, Code: api.CodeSessionTooLarge, Message: "the session would be too large"},
	session.UnknownOutcome:  {StatusCode: http.StatusGatewayTimeout, Code: api.CodeOutcomeUnknown, Message: "the change may or may not have happened; repeat it with the same Idempotency-Key"},
	session.Unavailable:     {StatusCode: http.StatusServiceUnavailable, Code: api.CodeUnavailable, Message: "the session's owner does not respond; nothing was changed, try again"},
	session.Retry:           {StatusCode: http.StatusServiceUnavailable, Code: api.CodeUnavailable, Message: "the session's owner does not respond; nothing was changed, try again"},
}

// engineError returns the error of an operation that the session engine has not done.
func engineError(r *session.Response) *api.Error {
	if r == nil || r.Status == session.OK {
		r = &session.Response{}
	}
	e, ok := engineErrors[r.Status]
	if !ok {
		e = api.Error{StatusCode: http.StatusInternalServerError, Code: api.CodeInternal, Message: "the session engine gave no response"}
	}
	if r.Code != "" {
		e.Code = api.Code(r.Code)
	}
	if e.Code == api.CodeInternal {
		e.StatusCode = http.StatusInternalServerError
	}
	if r.Error != "" {
		e.Message = r.Error
	}
	e.RetryAfter = r.RetryAfter
	return &e
}

// bodyTooLarge is the error for the body of an operation. It names the largest attribute.
func (s *Server) bodyTooLarge(p *parameters, limit int) *api.Error {
	largest := p.names[1]
	if largest == "" {
		largest = jsontext.LargestMember(p.body, "Attributes")
	}
	e := failure(http.StatusRequestEntityTooLarge, api.CodeTooLarge, "the body is larger than %d bytes, a session may hold %d (session.max_size)", limit, s.rules.Load().maxSession)
	if largest != "" {
		e.Message += fmt.Sprintf("; its largest attribute is %q", largest)
	}
	return e
}

// retryAfter returns whole seconds, at least one.
func retryAfter(d time.Duration) string {
	return strconv.Itoa(max(1, int(math.Ceil(d.Seconds()))))
}

// maxNameLen limits names of attributes, groups, principals and the like.
const maxNameLen = 1024

// checkName refuses names that JSON could not show as they are.
func checkName(what, name string) error {
	switch {
	case name == "":
		return failure(http.StatusBadRequest, api.CodeBadName, "the %s is empty", what)
	case len(name) > maxNameLen:
		return failure(http.StatusBadRequest, api.CodeBadName, "the %s is %d bytes long, at most %d are allowed", what, len(name), maxNameLen)
	case !utf8.ValidString(name):
		return failure(http.StatusBadRequest, api.CodeBadName, "the %s is not valid UTF-8, which JSON could not show; encode it, for example as base64url", what)
	}
	return nil
}
