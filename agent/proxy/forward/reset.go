package forward

import (
	"bytes"
	"errors"

	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/protocol/http2"
)

// isGRPC reports whether the request is a gRPC call. Its client reads the outcome from
// trailers, or from the code with which the stream is reset.
func isGRPC(q *http1.Request) bool {
	return bytes.HasPrefix(q.Value("content-type"), []byte("application/grpc"))
}

// noteReset records the HTTP/2 error of a request that got no response.
func (t *try) noteReset(err error) {
	switch {
	case errors.Is(err, http2.ErrUnprocessed):
		t.delivered = false
	case errors.Is(err, http2.ErrReset):
		t.reset = err
	}
}

// canceled reports whether the instance has canceled a gRPC call because its deadline
// is over. Client and instance both know the deadline. That is not a failure of the
// instance, and a retry would be too late.
func (x *Exchange) canceled(err error) bool {
	var reset *http2.ResetError
	return errors.As(err, &reset) && reset.Cancel() && isGRPC(x.Request)
}
