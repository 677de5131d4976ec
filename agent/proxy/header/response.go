package header

import (
	"strconv"
	"time"

	"github.com/rondel-project/rondel/agent/protocol/http1"
)

// AppendResponse appends the status line of an instance's response, and the fields that are
// forwarded to the client. It returns the value of Rondel-Session, which is not forwarded.
func AppendResponse(dst []byte, r *http1.Response, date *http1.DateCache) (_, session []byte) {
	dst = append(dst, "HTTP/1.1 "...)
	dst = strconv.AppendInt(dst, int64(r.Status), 10)
	dst = append(dst, ' ')
	dst = append(dst, r.Reason...)
	dst = append(dst, "\r\n"...)
	dated := false
	for i := range r.Fields.Fields {
		f := &r.Fields.Fields[i]
		if f.Known == http1.Other && Reserved(f.Name) && f.Name[0]|0x20 == 'r' {
			if session == nil && http1.EqualFold(f.Name, "rondel-session") {
				session = f.Value
			}
			continue
		}
		if !r.HopByHop(f) {
			dst = append(dst, f.Line...)
			dated = dated || f.Known == http1.Date
		}
	}
	if !dated && r.Status >= 200 {
		dst = AppendField(dst, "Date", date.At(time.Now()))
	}
	return dst, session
}
