package proxy

import (
	"bytes"
	"errors"
	"io/fs"
	"net/http"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/rondel-project/rondel/agent/internal/dentry"
	"github.com/rondel-project/rondel/agent/proxy/files"
	"github.com/rondel-project/rondel/agent/proxy/forward"
	"github.com/rondel-project/rondel/agent/proxy/header"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/agent/telemetry/accesslog"
)

const (
	noFile       = "there is no such file"
	silentHolder = "a machine that may have this file does not reply"
)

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

// fileNames returns the files that may answer a request for a name, the preferred one first.
func (x *exchange) fileNames(name string) []string {
	if x.rt.Files.TriesHTML() && path.Ext(name) != ".html" {
		return []string{name, name + ".html"}
	}
	return []string{name}
}

// isPage reports whether the request is more likely for the application than for a file.
func (x *exchange) isPage() bool {
	return (x.pool.hasService || x.rt.Files.Fallback != "") && path.Ext(string(route.CleanPath(x.Path))) == ""
}

// serveFile answers with a file of the route's root, if there is one.
func (x *exchange) serveFile() verdict {
	if len(x.rt.Files.Try) > 0 {
		return x.tryCandidates()
	}
	return x.serveNamed()
}

// serveNamed answers with the file that the path names, or its index.
func (x *exchange) serveNamed() verdict {
	name := x.fileName()
	if x.sought = nil; name == "" {
		return proceed
	}
	names, isPage := x.fileNames(name), x.isPage()
	switch x.sought = names[:1]; {
	case isPage && x.lacksAll(names):
		return proceed
	case !x.mayWait:
		return wouldBlock
	case x.hasIndexScript():
		return proceed
	}
	return x.serveFirst(search{names: names, askOthers: !isPage && !x.rewritesToFile()}) // an application's pages must not wait for other members
}

// lacksAll reports whether the kernel knows that this machine has none of the files.
func (x *exchange) lacksAll(names []string) bool {
	return !slices.ContainsFunc(names, func(name string) bool { return !dentry.IsMissing(x.rt.Files.Root + name) })
}

// hasIndexScript reports whether the request is for a directory whose index.php comes before its index.html.
func (x *exchange) hasIndexScript() bool {
	dir := string(route.CleanPath(x.Path))
	if !x.pool.mayRunScripts || !strings.HasSuffix(dir, "/") || !x.rt.FastCGI.Lists(dir+"index.php") {
		return false
	}
	_, err := os.Stat(x.rt.Files.Root + dir + "index.php")
	return err == nil
}

// serveFallback answers a navigation with the page of a single-page application, whatever its path looks like.
func (x *exchange) serveFallback() verdict {
	if x.rt.Files.Fallback == "" || !files.IsRead(x.Request) || x.UpgradePasses() || x.Candidate != nil {
		return proceed
	}
	// Clients such as curl and crawlers accept anything. Where there is a service, they may mean that.
	name, navigates := string(route.CleanPath(x.Path)), header.NavigationOf(x.Request)
	wanted := navigates == header.Navigates || navigates == header.MayNavigate && !x.pool.hasService && path.Ext(name) == "" && x.fileName() != ""
	switch {
	case !wanted:
		return proceed
	case !x.mayWait:
		return wouldBlock
	case x.pool.mayRunScripts && x.rt.ScriptIn([]byte(name)) != nil:
		return proceed
	}
	return x.serveFirst(search{names: []string{x.rt.Files.Fallback}, askOthers: true, isFixed: true, isFallback: true})
}

// search says which files of the route's root may answer a request.
type search struct {
	names     []string // the preferred one first
	askOthers bool     // if this machine has none of them

	isFixed      bool     // the request has no say in the names
	isFallback   bool     // other requests for the path get something else
	isCandidates bool     // the names are of files.try, and a directory is no file
	needSlash    []string // the names that are the index of a directory, which the request names without its slash
}

// serveFirst answers with the first of the files that exists, here or else at another member.
func (x *exchange) serveFirst(s search) verdict {
	x.UsedDisk = true
	rules := fileRules{x: x, name: s.names[0], isFixed: s.isFixed}
	f, name, err := x.openFile(s, rules.permit)
	if needs, ok := errors.AsType[files.LoginsError](err); ok {
		before := len(x.logins)
		if v := rules.logInFor(needs); v != proceed {
			return v
		}
		if len(x.logins) > before {
			return x.serveFirst(s)
		}
		err = files.ErrMissing // this agent lacks that login
	}
	if v := rules.apply(err); v != proceed {
		if err == nil {
			f.Release()
		}
		return v
	}
	if err == nil && (slices.Contains(s.needSlash, name) || x.Prefix != "" && string(route.CleanPath(x.Request.Path)) == x.prefix) {
		f.Release() // with strip_prefix it is the index of the root itself
		err = files.ErrDirectory
	}
	switch {
	case err == nil:
		return answered(x.sendFile(f, files.Extra{Fields: x.fieldsOf(name, s)}))
	case errors.Is(err, files.ErrDirectory) && x.hidesDirectory(name):
		return answered(x.answer(http.StatusNotFound, noFile))
	case errors.Is(err, files.ErrDirectory) && x.Rewritten != nil && bytes.HasSuffix(x.Request.Path, []byte("/")): // a redirect would loop
		return x.serveFirst(search{names: []string{files.Name(name + "/")}, askOthers: s.askOthers})
	case errors.Is(err, files.ErrDirectory):
		return answered(x.Answer(addSlash(x.Request.Path, x.Request.Query)))
	case errors.Is(err, errSilent):
		x.mayBeFile = true
		return proceed
	}
	return x.onFileError(x.rt.Files.Root, err)
}

func (x *exchange) openFile(s search, rules files.Rules) (f *files.File, name string, err error) {
	codings := files.Codings(x.Request)
	isMissing := func(err error) bool {
		return errors.Is(err, files.ErrMissing) || s.isCandidates && errors.Is(err, files.ErrDirectory)
	}
	for _, name = range s.names {
		if f, err = x.p.disk.Open(x.rt.Files.Root, name, codings, rules, x.rt.Files.Links...); !isMissing(err) {
			return f, name, err
		}
	}
	for i := 0; s.askOthers && x.p.peers != nil && i < len(s.names); i++ {
		if f, err = x.openElsewhere(s.names[i], codings, rules); !isMissing(err) {
			return f, s.names[i], err
		}
	}
	return nil, name, files.ErrMissing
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
	if errors.Is(err, files.ErrLink) && x.pool.fastCGI { // its first script would respond with a page
		return answered(x.answer(http.StatusNotFound, noFile))
	}
	if errors.Is(err, files.ErrLink) || errors.Is(err, files.ErrPrivate) || errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.ELOOP) {
		return proceed
	}
	x.End = accesslog.EndFile
	return answered(x.answer(http.StatusServiceUnavailable, "the file cannot be read"))
}

func (x *exchange) sendFile(f *files.File, extra files.Extra) (keep bool) {
	defer f.Release()
	if x.Identity != nil && header.CachingOf(extra.Fields) == header.Unstated { // a CDN would give it to everybody
		extra.Fields = slices.Concat(extra.Fields, []byte("Cache-Control: private\r\n"))
	}
	if x.reply == nil {
		x.reply = new(forward.Reply)
	}
	x.reply.Reset(x.Exchange)
	f.Serve(x.reply, x.Request, extra)
	return x.reply.End()
}

// AddErrorPage implements forward.Policy. A page without a placeholder is one for outages.
func (x *exchange) AddErrorPage(a *header.Answer) {
	if x.rt == nil || x.rt.ErrorPage == "" || a.Status < http.StatusBadRequest || a.PageType != "" {
		return
	}
	path := strings.ReplaceAll(x.rt.ErrorPage, route.StatusPlaceholder, strconv.Itoa(a.Status))
	isOutage := a.Status >= http.StatusBadGateway && a.Status <= http.StatusGatewayTimeout
	if !isOutage && path == x.rt.ErrorPage {
		return
	}
	page, err := x.p.disk.ReadPage(path, x.snap.isNoScript)
	if err == nil {
		a.Page, a.PageType = page, files.Type(path)
	} else if (isOutage || !errors.Is(err, fs.ErrNotExist)) && x.rt.state.unreadable.Allow() {
		x.p.log.Warn("the error_page cannot be read", "route", x.rt.Name, "path", path, "error", err)
	}
}
