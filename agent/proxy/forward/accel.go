package forward

import (
	"bytes"
	"slices"

	"github.com/rondel-project/rondel/agent/protocol/http1"
)

// Accel is a response in which the application names a file that the client gets instead.
type Accel struct {
	// Target is the value of X-Accel-Redirect.
	Target []byte
	// Type is the application's Content-Type, or "".
	Type string
	// Fields are its other header lines that stay, such as Content-Disposition and Set-Cookie.
	Fields []byte
}

// ofBody are the headers that describe the body which a file replaces.
var ofBody = []string{
	"accept-ranges", "content-digest", "content-encoding", "content-md5", "content-range", "content-type", "digest",
	"etag", "last-modified", "repr-digest", "trailer", "x-accel-redirect",
}

// isAccel reports whether the response names a file. Routes without accel_redirect forward the
// header: it may be meant for a server in front.
func isAccel(x *Exchange) bool {
	return len(x.Route.Files.AccelRedirect) > 0 && x.Response.Value("x-accel-redirect") != nil
}

// takeAccel ends the try, so that the instance is free while the file is sent.
func takeAccel(x *Exchange) Accel {
	r := &x.Response
	a := Accel{Target: bytes.Clone(r.Value("x-accel-redirect")), Type: string(r.Value("content-type"))}
	for i := range r.Fields.Fields {
		f := &r.Fields.Fields[i]
		if !r.HopByHop(f) && !slices.ContainsFunc(ofBody, func(name string) bool { return http1.EqualFold(f.Name, name) }) {
			a.Fields = append(a.Fields, f.Line...)
		}
	}
	x.recordResponse()
	x.up.Release()
	x.release(r.Framing == http1.NoBody && r.Status >= 200 && !r.Close)
	return a
}
