package resolve

import (
	"bytes"
	"cmp"
	"errors"
	"strings"

	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/proxy/files"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// Accel returns the file that an instance at a member has named in X-Accel-Redirect. It waits.
func (r *Request) Accel(m member.ID, target []byte) Target {
	prefix, name := accelFile(&r.Route.Files, target)
	if name == "" {
		if r.Memory.Warnings.Allow() {
			r.log.Warn("X-Accel-Redirect names a path outside files.accel_redirect, or one that is never served", "route", r.Route.Name)
		}
		return Target{Outcome: NotFound}
	}
	root := r.Route.Files.AccelRedirect[prefix]
	f, err := r.openAt(m, root, files.Query{Route: r.Route.Name, Accel: prefix, Name: []byte(name)})
	if err != nil {
		return Target{Outcome: cmp.Or(r.outcomeOf(err, root), NotFound)}
	}
	return Target{Outcome: SendFile, File: f, Name: name}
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

// openAt opens the file that an instance at m has named. A file of that name on this machine may
// be another user's, so it is used only if it is the same, or if m has no such directory.
func (r *Request) openAt(m member.ID, root string, q files.Query) (*files.File, error) {
	filter := r.Scripts.IsNoScript
	if r.peers == nil || r.peers.IsSelf(m) {
		return r.Disk.Open(root, string(q.Name), nil, filter)
	}
	theirs, err := files.OpenRemote(q, r.asker(m), filter)
	if errors.Is(err, errors.ErrUnsupported) {
		return r.Disk.Open(root, string(q.Name), nil, filter)
	}
	if err != nil {
		return nil, err
	}
	if ours, err := r.Disk.Open(root, string(q.Name), nil, filter); err == nil {
		if ours.Info == theirs.Info {
			return ours, nil
		}
		ours.Release()
	}
	return theirs, nil
}
