package http2

import (
	"errors"

	"golang.org/x/net/http2"
)

// ErrUnprocessed means that the instance has not processed a request, so that it is safe to
// send it again.
var ErrUnprocessed = errors.New("the instance did not process the request")

// ErrReset means that the peer has reset one stream. The connection continues.
var ErrReset = errors.New("stream was reset")

// ResetError is ErrReset with the peer's reason.
type ResetError struct {
	Code http2.ErrCode
}

// Error implements error.
func (e *ResetError) Error() string { return ErrReset.Error() + " by the peer: " + e.Code.String() }

// Cancel reports whether the peer has canceled the request without an error.
func (e *ResetError) Cancel() bool { return e.Code == http2.ErrCodeCancel }

// Unwrap returns ErrReset.
func (e *ResetError) Unwrap() error { return ErrReset }

// ErrClosed means that a Client was closed.
var ErrClosed = errors.New("closed")

var (
	errLost    = errors.New("connection lost")
	errNoRoom  = errors.New("no connection has room for another stream")
	errSilent  = errors.New("the instance does not answer pings")
	errStuck   = errors.New("the other side receives nothing")
	errPreface = errors.New("not HTTP/2")
	errDepends = errors.New("the stream depends on itself")
)
