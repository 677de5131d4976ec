package proxy

import (
	"bytes"
	"net/http"
	"strings"

	"github.com/rondel-project/rondel/agent/proxy/files"
	"github.com/rondel-project/rondel/agent/proxy/forward"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// AnswerAccel implements forward.Policy.
func (x *exchange) AnswerAccel(a forward.Accel) (keep bool) {
	prefix, name := accelFile(&x.rt.Files, a.Target)
	if name == "" {
		if x.rt.state.unreadable.Allow() {
			x.p.log.Warn("X-Accel-Redirect names a path outside files.accel_redirect, or one that is never served", "route", x.rt.Name)
		}
		return x.answer(http.StatusNotFound, noFile)
	}
	root := x.rt.Files.AccelRedirect[prefix]
	f, err := x.p.openAt(x.Target.Member, root, files.Query{Route: x.rt.Name, Accel: prefix, Name: []byte(name)}, x.snap.isNoScript)
	if err == nil {
		return x.sendFile(f, files.Extra{Type: a.Type, Fields: a.Fields})
	}
	if v := x.onFileError(root, err); v != proceed {
		return v == keepAlive
	}
	return x.answer(http.StatusNotFound, noFile)
}

// accelFile returns the longest prefix in accel_redirect that a target has, and the name of the
// file in its directory, or "".
func accelFile(f *route.Files, target []byte) (prefix, name string) {
	path, _, _ := bytes.Cut(target, []byte("?"))
	if route.Climbs(path) { // the application has checked one user's directory, and this is another's
		return "", ""
	}
	clean := string(route.CleanPath(path))
	for p := range f.AccelRedirect {
		if rest, ok := strings.CutPrefix(clean, strings.TrimSuffix(p, "/")+"/"); ok && len(p) > len(prefix) {
			prefix, name = p, files.Name("/"+rest)
		}
	}
	return prefix, name
}
