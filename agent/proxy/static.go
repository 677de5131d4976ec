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
	return (x.rt.hasService || x.rt.Files.Fallback != "") && path.Ext(string(route.CleanPath(x.Path))) == ""
}

// serveFile answers with a file of the route's root, if there is one.
func (x *exchange) serveFile() verdict {
	name := x.fileName()
	if x.sought = name; name == "" {
		return proceed
	}
	names, isPage := x.fileNames(name), x.isPage()
	switch {
	case isPage && !slices.ContainsFunc(names, func(name string) bool { return !dentry.IsMissing(x.rt.Files.Root + name) }):
		return proceed
	case !x.mayWait:
		return wouldBlock
	case x.hasIndexScript():
		return proceed
	}
	return x.serveFirst(names, !isPage && !x.rewritesToFile(), false) // an application's pages must not wait for other members
}

// hasIndexScript reports whether the request is for a directory whose index.php comes before its index.html.
func (x *exchange) hasIndexScript() bool {
	dir := string(route.CleanPath(x.Path))
	if !x.rt.mayRunScripts || !strings.HasSuffix(dir, "/") || !x.rt.FastCGI.Lists(dir+"index.php") {
		return false
	}
	_, err := os.Stat(x.rt.Files.Root + dir + "index.php")
	return err == nil
}

// serveFallback answers a navigation with the page of a single-page application.
func (x *exchange) serveFallback() verdict {
	if x.rt.Files.Fallback == "" || x.fileName() == "" {
		return proceed
	}
	// Clients such as curl and crawlers accept anything. Where there is a service, they may mean that.
	name, navigates := string(route.CleanPath(x.Path)), header.NavigationOf(x.Request)
	wanted := navigates == header.Navigates && !files.IsAsset(name) || navigates == header.MayNavigate && !x.rt.hasService && path.Ext(name) == ""
	switch {
	case !wanted:
		return proceed
	case !x.mayWait:
		return wouldBlock
	}
	return x.serveFirst([]string{x.rt.Files.Fallback}, true, true)
}

// serveFirst answers with the first of the files that exists, here or else at another member.
func (x *exchange) serveFirst(names []string, askOthers, isFallback bool) verdict {
	x.UsedDisk = true
	rules := fileRules{x: x, name: names[0], fallback: isFallback}
	f, name, err := x.openFile(names, askOthers, rules.permit)
	if needs, ok := errors.AsType[files.LoginsError](err); ok {
		before := len(x.logins)
		if v := rules.logInFor(needs); v != proceed {
			return v
		}
		if len(x.logins) > before {
			return x.serveFirst(names, askOthers, isFallback)
		}
		err = files.ErrMissing // this agent lacks that login
	}
	if v := rules.apply(err); v != proceed {
		if err == nil {
			f.Release()
		}
		return v
	}
	if err == nil && x.Prefix != "" && string(route.CleanPath(x.Request.Path)) == x.prefix {
		f.Release() // it is the index of the root itself, asked for without a slash
		err = files.ErrDirectory
	}
	switch {
	case err == nil:
		fields := x.adoptRouteOf(name).fileFields
		if isFallback { // it names the assets of one release
			fields = []byte("Cache-Control: no-cache\r\nVary: Accept\r\n")
		}
		return answered(x.sendFile(f, files.Extra{Fields: fields}))
	case errors.Is(err, files.ErrDirectory) && x.hidesDirectory(name):
		return answered(x.answer(http.StatusNotFound, noFile))
	case errors.Is(err, files.ErrDirectory) && x.Rewritten != nil && bytes.HasSuffix(x.Request.Path, []byte("/")): // a redirect would loop
		return x.serveFirst([]string{files.Name(name + "/")}, askOthers, false)
	case errors.Is(err, files.ErrDirectory):
		return answered(x.Answer(addSlash(x.Request.Path, x.Request.Query)))
	case errors.Is(err, errSilent):
		x.mayBeFile = true
		return proceed
	}
	return x.onFileError(x.rt.Files.Root, err)
}

func (x *exchange) openFile(names []string, askOthers bool, rules files.Rules) (f *files.File, name string, err error) {
	codings := files.Codings(x.Request)
	for _, name = range names {
		if f, err = x.p.disk.Open(x.rt.Files.Root, name, codings, rules, x.rt.Files.Links...); !errors.Is(err, files.ErrMissing) {
			return f, name, err
		}
	}
	for i := 0; askOthers && x.p.peers != nil && i < len(names) && errors.Is(err, files.ErrMissing); i++ {
		name = names[i]
		f, err = x.openElsewhere(name, codings, rules)
	}
	return f, name, err
}

// adoptRouteOf adds the headers of a route for exactly this file, such as "/index.html" for "/". It
// returns the route whose max_age applies.
func (x *exchange) adoptRouteOf(name string) *routeEntry {
	if name == string(x.Path) && x.Rewritten == nil {
		return x.rt
	}
	name = x.mount() + name
	m := x.snap.Find(x.Request.Host, []byte(route.EscapePath([]byte(name))))
	if m.Route == nil || m.Route == x.rt || m.Prefix != name || m.Route.Respond.Status != 0 {
		return x.rt
	}
	if x.Headers = header.NewRules(&x.snap.cfg.Headers, &x.rt.Headers, &m.Route.Headers); m.Route.Files.Root == "" {
		return x.rt
	}
	return m.Route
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
	if errors.Is(err, files.ErrLink) && x.rt.fastCGI { // its first script would respond with a page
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
