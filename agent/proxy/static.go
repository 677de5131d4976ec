package proxy

import (
	"bytes"
	"errors"
	"io/fs"
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/rondel-project/rondel/agent/accesslog"
	"github.com/rondel-project/rondel/agent/internal/dentry"
	"github.com/rondel-project/rondel/agent/proxy/files"
	"github.com/rondel-project/rondel/agent/proxy/forward"
	"github.com/rondel-project/rondel/agent/proxy/header"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

const noFile = "there is no such file"

// fileName returns the name of the file that would answer the request, or "". It does not wait.
func (x *exchange) fileName() string {
	if x.rt.Files.Root == "" || !files.IsRead(x.Request) || x.UpgradePasses() {
		return ""
	}
	name := files.Name(string(route.CleanPath(x.Path)))
	if x.rt.FastCGI.NamesScript(name) {
		return ""
	}
	return name
}

// isNoFile reports whether it is certain, without waiting, that no file answers the request.
func (x *exchange) isNoFile(name string) bool {
	return name == "" || x.isPage() && dentry.IsMissing(x.rt.Files.Root+name)
}

// isPage reports whether the request is more likely for the application than for a file.
func (x *exchange) isPage() bool {
	return x.rt.hasService && path.Ext(string(route.CleanPath(x.Path))) == ""
}

// serveFile answers with a file of the route's root, if there is one.
func (x *exchange) serveFile() verdict {
	name := x.fileName()
	if x.isNoFile(name) {
		return proceed
	}
	if !x.mayWait {
		return wouldBlock
	}
	x.UsedDisk = true
	var rejecter *routeEntry
	var limits []*routeEntry // of the file's other paths
	f, err := x.openFile(name, func(p files.Place) bool {
		rejecter = nil
		return x.snap.mayServe(x.rt, x.Request.Host, p, func(o *routeEntry) bool {
			switch {
			case o == x.rt, slices.Contains(x.guards, o), slices.Contains(limits, o):
			case o.rejects(x.Origin.Client):
				rejecter = o
			default:
				limits = append(limits, o)
			}
			return rejecter == nil
		})
	})
	if errors.Is(err, files.ErrDenied) && rejecter != nil { // the application might serve the file too
		if v := x.allowBy(rejecter); v != proceed {
			return v
		}
		return x.respondBy(rejecter)
	}
	for i := 0; err == nil && i < len(limits); i++ {
		if v := x.rateLimitBy(limits[i]); v != proceed {
			f.Release()
			return v
		}
	}
	if err == nil && x.Prefix != "" && string(route.CleanPath(x.Request.Path)) == x.prefix {
		f.Release() // it is the index of the root itself, asked for without a slash
		err = files.ErrDirectory
	}
	switch {
	case err == nil:
		return answered(x.sendFile(f, files.Extra{Fields: x.rt.fileFields}))
	case errors.Is(err, files.ErrDirectory):
		return answered(x.Answer(addSlash(x.Request.Path, x.Request.Query)))
	case errors.Is(err, errSilent):
		x.mayBeFile = true
		return proceed
	}
	return x.onFileError(x.rt.Files.Root, err)
}

// openFile opens a file of the route's root, on this machine or on another one.
func (x *exchange) openFile(name string, rules files.Rules) (*files.File, error) {
	codings := files.Codings(x.Request)
	f, err := x.p.disk.Open(x.rt.Files.Root, name, codings, rules)
	if !errors.Is(err, files.ErrMissing) || x.p.peers == nil || x.isPage() { // an application's pages must not wait
		return f, err
	}
	return x.openElsewhere(name, codings, rules)
}

// addSlash redirects to a directory, so that the relative links in its index work. The path is
// cleaned, since "//name" would be another host.
func addSlash(path, query []byte) header.Answer {
	location := []byte(route.EscapePath(route.CleanPath(path)) + "/")
	if query != nil {
		location = append(append(location, '?'), query...)
	}
	return header.Answer{Status: http.StatusMovedPermanently, Text: "this is a directory", Location: location, OfSite: true}
}

// onFileError logs why a file cannot be served. If the machine is at fault it answers the request,
// because caches would keep a 404.
func (x *exchange) onFileError(root string, err error) verdict {
	if errors.Is(err, files.ErrMissing) || errors.Is(err, files.ErrDirectory) || errors.Is(err, files.ErrDenied) {
		return proceed
	}
	if x.rt.state.unreadable.Allow() {
		x.p.log.Warn("a file is not served", "route", x.rt.Name, "root", root, "error", err)
	}
	if errors.Is(err, files.ErrLink) || errors.Is(err, files.ErrPrivate) || errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.ELOOP) {
		return proceed
	}
	x.End = accesslog.EndFile
	return answered(x.answer(http.StatusServiceUnavailable, "the file cannot be read"))
}

func (x *exchange) sendFile(f *files.File, extra files.Extra) (keep bool) {
	defer f.Release()
	if x.reply == nil {
		x.reply = new(forward.Reply)
	}
	x.reply.Reset(x.Exchange)
	f.Serve(x.reply, x.Request, extra)
	return x.reply.End()
}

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

// AddErrorPage implements forward.Policy.
func (x *exchange) AddErrorPage(a *header.Answer) {
	if x.rt == nil || x.rt.ErrorPage == "" || a.Status < http.StatusBadGateway || a.Status > http.StatusGatewayTimeout {
		return
	}
	path := strings.ReplaceAll(x.rt.ErrorPage, route.StatusPlaceholder, strconv.Itoa(a.Status))
	page, err := x.p.disk.ReadPage(path, x.snap.isNoScript)
	if err == nil {
		a.Page, a.PageType = page, files.Type(path)
	} else if x.rt.state.unreadable.Allow() {
		x.p.log.Warn("the error_page cannot be read", "route", x.rt.Name, "path", path, "error", err)
	}
}
