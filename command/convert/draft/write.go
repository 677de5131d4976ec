package draft

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclwrite"

	"github.com/rondel-project/rondel/api/textfile"
)

// Heading is how a converted file begins.
const Heading = "# Converted by rondel convert from "

// These comments name what the proxy writes in its own way for every site.
const (
	ownHeaders = "Rondel adds Via and headers that begin with Rondel-, and has its own ETags."
	ownAccel   = "An application's X-Accel-Redirect leads only to the directories in accel_redirect, which come from internal locations."
	ownParams  = "Scripts get Rondel's SERVER_SOFTWARE, the SERVER_PORT of the client's Host, and PATH_INFO at the end of DOCUMENT_URI."
)

// HighestLimit stands for no limit for bodies, since a route cannot turn off the limit that it would otherwise have.
const HighestLimit = "1TiB"

const aboutHighestLimit = "A limit of " + HighestLimit + " for bodies means none: a route cannot turn off the limit that it would otherwise have."

const aboutOrder = "A route that you add keeps the access rules of the others only if it has pattern or when, and order = %d or more. To make it match before them, give it a longer path."

// highestOrderOfRules returns the highest order of a route that may reject requests.
func (b *builder) highestOrderOfRules() (order int) {
	for _, r := range b.routes {
		if r.refuses() || !(Guards{}).Include(r.Guards) {
			order = max(order, r.order)
		}
	}
	return order
}

// text returns the file.
func (b *builder) text() []byte {
	var top, blocks lines
	top.comment(strings.TrimPrefix(Heading, "# ") + b.From + ".")
	top.comment(ownHeaders)
	if slices.ContainsFunc(b.routes, func(r *route) bool { return r.Service != "" }) {
		top.comment(ownAccel)
	}
	if slices.ContainsFunc(b.routes, func(r *route) bool { return r.Scripts != nil }) {
		top.comment(ownParams)
	}
	liftsLimit := func(r *route) bool {
		return b.Proxy.maxBody != "" && r.MaxBody == "" && !r.refuses() || r.ChunkedBody == HighestLimit
	}
	if slices.ContainsFunc(b.routes, liftsLimit) {
		top.comment(aboutHighestLimit)
	}
	if order := b.highestOrderOfRules(); order > 0 {
		top.comment(fmt.Sprintf(aboutOrder, order))
	}
	atRoute := map[Note]bool{}
	b.Proxy.hasFiles = slices.ContainsFunc(b.routes, func(r *route) bool { return r.Root != "" })
	isUsed := map[string]bool{}
	for _, r := range b.routes {
		isUsed[r.Service] = true
	}
	services := slices.DeleteFunc(slices.Clone(b.Services), func(s Service) bool { return !isUsed[s.Name] })
	blocks.block("proxy", func(l *lines) { b.Proxy.write(l, services) })
	for _, s := range services {
		s.write(&blocks)
	}
	for _, r := range b.routes {
		var l lines
		for _, p := range r.Cites {
			if !slices.ContainsFunc(r.Notes, func(n Note) bool { return n.Place == p && (!atRoute[n] || !n.Minor) }) {
				l.cite(p)
			}
		}
		l.notes(slices.DeleteFunc(slices.Clone(r.Notes), func(n Note) bool { return atRoute[n] && n.Minor }))
		for _, n := range r.Notes {
			atRoute[n] = true
		}
		before := len(l)
		if l.block("route "+quote(r.name), func(l *lines) { r.write(l, &b.Proxy) }); len(l) == before {
			l = append(l, "route "+quote(r.name)+" {}")
		}
		blocks = append(blocks, strings.Join(l, "\n"))
	}
	top.notes(slices.DeleteFunc(slices.Clone(b.notes), func(n Note) bool { return atRoute[n] }))
	text := []byte(strings.Join(top, "\n") + "\n\n" + strings.Join(blocks, "\n\n") + "\n")
	if len(text) > textfile.MaxSize { // it would only grow
		return text
	}
	return hclwrite.Format(text)
}

// sorted returns notes in the order of their lines, each once.
func sorted(notes []Note) []Note {
	return slices.Compact(slices.SortedFunc(slices.Values(notes), func(a, b Note) int {
		return cmp.Or(cmp.Compare(a.Index, b.Index), strings.Compare(a.Text, b.Text))
	}))
}

func (l *lines) notes(notes []Note) {
	for _, n := range sorted(notes) {
		l.cite(n.Place)
		l.comment("  " + n.Text)
	}
}

func (l *lines) cite(p Place) { l.comment(fmt.Sprintf("%s:%d: %.200s", p.File, p.Line, p.Source)) }

func (p *Proxy) write(l *lines, services []Service) {
	l.set("http", quote(p.HTTP))
	var secure lines
	secure.text("https", p.HTTPS)
	secure.flag("redirect_https", p.RedirectHTTPS)
	if p.HTTPS != "" && !p.HTTP3 && !p.ProxyProtocol { // otherwise the default is right
		secure.set("http3", "false")
	}
	if p.OnlyTLS13 {
		secure.text("tls_min_version", "1.3")
	}
	for i, pair := range p.Certificates {
		files := func(l *lines) {
			l.text("cert_file", pair[0])
			l.text("key_file", pair[1])
		}
		if i == 0 {
			files(&secure)
		} else {
			secure.block("certificate", files)
		}
	}
	for _, option := range secure {
		if p.Disabled {
			option = "# " + strings.ReplaceAll(option, "\n", "\n# ")
		}
		*l = append(*l, option)
	}
	l.list("ipv4_only", p.IPv4Only)
	l.flag("strict_requests", true)
	l.flag("nginx_statuses", true)
	l.flag("redirect_directories", p.hasFiles)
	if p.Compress {
		l.list("compress", []string{"gzip"})
	}
	if p.ProxyProtocol {
		l.text("proxy_protocol", "required")
		l.list("proxy_protocol_from", p.Trusted)
	} else {
		l.list("trusted_proxies", p.Trusted)
		if l.text("client_ip_header", p.ClientHeader); p.ClientHeader != "" && !p.Recursive {
			l.set("client_ip_recursive", "false")
		}
	}
	for _, s := range services {
		l.block("instance_tls "+quote(s.Name), s.TLS.write)
	}
	l.timeouts(p.Timeouts)
	l.block("limits", func(l *lines) {
		l.text("request_body", p.maxBody)
		l.text("buffer", p.allBuffers)
	})
	l.block("headers", func(l *lines) {
		l.table("request", p.request)
		l.table("response", hiding(p.response, p.hidden))
		l.text("charset", p.charset)
	})
}

func (l *lines) timeouts(all map[string]string) {
	l.block("timeouts", func(l *lines) {
		for _, name := range sortedKeys(all) {
			l.text(name, all[name])
		}
	})
}

func (t TLS) write(l *lines) {
	l.text("server_name", t.ServerName)
	l.text("ca_file", t.CAFile)
	l.flag("skip_verify", t.SkipVerify)
	l.text("cert_file", t.CertFile)
	l.text("key_file", t.KeyFile)
}

func (s *Service) write(l *lines) {
	for i, in := range s.Instances {
		l.block("service "+quote(s.instanceID(i)), func(l *lines) {
			if len(s.Instances) > 1 {
				l.text("name", s.Name)
			}
			l.text("address", in.Address)
			l.number("port", in.Port)
			l.text("socket", in.Socket)
			l.text("protocol", s.Protocol)
			l.number("weight", in.Weight)
			l.number("max_connections", in.MaxConnections)
			l.flag("backup", in.Backup)
		})
	}
}

func (r *route) write(l *lines, p *Proxy) {
	l.words("host", r.hosts)
	if r.exact || !slices.Equal(r.paths, []string{"/"}) {
		l.words("path", r.paths)
	}
	l.flag("exact", r.exact)
	l.flag("any_spelling", r.needsAnySpelling(p))
	l.text("pattern", r.Pattern.Text())
	l.number("order", r.order)
	if r.Service != r.name {
		l.text("service", r.Service)
	}
	l.text("balance", r.Balance)
	l.text("hash_on", r.HashOn)
	l.list("allow", r.Allow)
	l.list("deny", r.Deny)
	l.flag("clean_path", r.CleanPath)
	l.flag("strip_prefix", r.StripPrefix)
	l.text("rewrite", r.Rewrite)
	l.text("error_page", r.ErrorPage)
	l.text("buffer", r.Buffer)
	l.block("when", r.When.write)
	r.Guards.write(l)
	r.writeAnswer(l)
	if r.NotSticky {
		l.block("sticky", func(l *lines) { l.set("enabled", "false") })
	}
	l.block("headers", func(l *lines) {
		l.table("request", without(r.Request, p.request))
		response, inherits := hiding(r.Response, r.Hidden), r.inherits(p)
		if !inherits {
			l.set("inherit", "false")
		} else if !r.LendsHeaders { // the route that gets them may not inherit the proxy's, or may remove them
			response = without(response, hiding(p.response, p.hidden))
		}
		l.table("response", response)
		l.table("locations", r.Locations)
		if r.Charset != p.charset {
			l.text("charset", r.Charset)
		}
	})
	l.timeouts(r.Timeouts)
	l.block("limits", func(l *lines) {
		if r.MaxBody != p.maxBody && !r.refuses() {
			l.text("request_body", cmp.Or(r.MaxBody, HighestLimit))
		}
		if r.ChunkedBody != "" {
			l.comment("For a body without Content-Length, nginx has only the limit of the location that passes it on.")
			l.text("chunked_body", r.ChunkedBody)
		}
	})
}

// needsAnySpelling reports whether no other option has the cleaned path choose the route, as in nginx.
func (r *route) needsAnySpelling(p *Proxy) bool {
	hasHeaders := len(without(r.Request, p.request))+len(without(r.Response, p.response))+len(r.Locations) > 0
	changesPath := r.Root != "" || r.CleanPath || r.StripPrefix || r.Rewrite != ""
	isPlain := !r.exact && !r.isConditional() && (Guards{}).Include(r.Guards) && !hasHeaders && !changesPath
	return isPlain && r.Service != "" && !slices.Equal(r.paths, []string{"/"})
}

func (g *Guards) write(l *lines) {
	l.block("rate_limit", func(l *lines) {
		l.number("requests", g.Rate.Requests)
		l.text("per", g.Rate.Per)
		l.number("burst", g.Rate.Burst)
	})
	if g.Login.File != "" {
		l.block("basic_auth", func(l *lines) {
			l.text("file", g.Login.File)
			if g.Login.Realm != "Restricted" { // that is the default
				l.set("realm", quote(g.Login.Realm))
			}
			l.list("skip_from", g.SkipFrom)
		})
	}
	if g.Login.URL != "" {
		l.block("forward_auth", func(l *lines) {
			headers := map[string]string{}
			for line := range strings.Lines(g.Login.Headers) {
				name, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ":")
				headers[name] = value
			}
			l.text("url", g.Login.URL)
			l.table("request_headers", headers)
			l.list("skip_from", g.SkipFrom)
		})
	}
}

func (b *Body) writeAnswer(l *lines) {
	l.block("respond", func(l *lines) {
		l.number("status", b.Status)
		l.text("location", b.Location)
		if b.Text != nil {
			l.set("body", quote(*b.Text))
		}
	})
	l.block("files", func(l *lines) {
		l.text("root", b.Root)
		if slices.Contains(b.Try, NeverServed) {
			l.comment("A dot file is never sent, so this route sends no file.")
		}
		l.list("try", b.Try)
		if slices.Contains(b.Index, NoIndex) {
			l.comment("No file has this name, so a directory only gets its final slash.")
		}
		l.list("index", b.Index)
		l.list("links", b.Links)
		l.text("max_age", b.MaxAge)
		l.table("headers", b.FileHeaders)
		l.table("accel_redirect", b.Accel)
	})
	l.block("fastcgi", func(l *lines) {
		if !slices.Equal(b.Scripts, []string{"/index.php"}) {
			l.list("scripts", b.Scripts)
		}
		if b.Scripts != nil && !b.CatchAll {
			l.set("catch_all", "false")
		}
		l.table("params", b.Params)
	})
}
