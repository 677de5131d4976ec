package config

import (
	"bytes"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/auth/secret"
	"github.com/rondel-project/rondel/agent/internal/private"
	"github.com/rondel-project/rondel/agent/proxy/route"
)

// PrivateFiles returns what no route may serve: the agent's data, its keys and secrets, and the files
// of its configuration. It reads from the disk.
func (r *Runtime) PrivateFiles() *private.Files {
	paths := slices.Concat([]string{r.Session.Dir, r.Join.SecretFile, r.Redis.PasswordFile}, r.Session.DSN.keyFiles(), r.Join.entryFiles())
	if dir, err := secret.UserDir(); err == nil && len(r.Join.Secrets) == 0 {
		paths = append(paths, filepath.Join(dir, secret.UserFile))
	}
	pairs := append(r.Proxy.Pairs(), Certificate{r.PKI.CertFile, r.PKI.KeyFile}, Certificate{r.API.CertFile, r.API.KeyFile})
	for _, t := range r.Proxy.InstanceTLS {
		pairs = append(pairs, Certificate{t.CertFile, t.KeyFile})
	}
	for _, c := range pairs {
		paths = append(paths, c.KeyFile)
		if pem, err := os.ReadFile(c.CertFile); err == nil && bytes.Contains(pem, []byte("PRIVATE KEY")) {
			paths = append(paths, c.CertFile)
		}
	}
	for _, rt := range r.Routes {
		paths = append(paths, rt.BasicAuth.File)
	}
	for _, at := range r.Origins {
		if at.Line > 0 {
			paths = append(paths, at.Source)
		}
	}
	slices.Sort(paths)
	return private.New(r.Node.DataDir, slices.Compact(paths)...)
}

// keyFiles returns the files with a key or passwords that the address names.
func (d DSN) keyFiles() []string {
	_, query, _ := strings.Cut(string(d), "?")
	values, _ := url.ParseQuery(query) // it returns those that it can read
	return slices.Concat(values["sslkey"], values["ssl-key"], values["passfile"], values["servicefile"])
}

// entryFiles returns the files of bootstrap_config.
func (j *Join) entryFiles() (all []string) {
	for _, path := range j.BootstrapConfig {
		files, _, _ := expand(path) // readEntries reports the error
		all = append(all, files...)
	}
	return all
}

// Exposed returns the options of routes that name something private, and warnings of directories that
// contain something private. The proxy serves neither, whatever is done about these.
func (r *Runtime) Exposed() (problems, warnings Problems) {
	all := r.PrivateFiles().Survey()
	reported := map[Problem]bool{}
	for _, rt := range r.Routes {
		report := func(list *Problems, name, rule string) {
			name = "route." + rt.Name + "." + name
			if p := (Problem{Origin: r.Origins.of(name), Option: name, Rule: rule}); !reported[p] {
				*list, reported[p] = append(*list, p), true
			}
		}
		file := func(name, path string) (ok bool) {
			if ok = path == "" || !all.Covers(path); !ok {
				report(&problems, name, "leads to data_dir, or to a key or secret of the agent, which are never served: keep the site's files elsewhere")
			}
			return ok
		}
		dir := func(name, path string) {
			if !file(name, path) || path == "" {
				return
			}
			if inside := all.Below(path); inside != "" {
				report(&warnings, name, "leads to a directory that contains "+inside+", which is never served: keep data_dir, keys and the configuration outside of public directories")
			}
		}
		if len(rt.Files.Try) == 0 {
			dir("files.root", rt.Files.Root)
		} else if rt.Files.Root != "" && file("files.root", rt.Files.Root) {
			for _, searched := range rt.Files.DirectoriesOfCandidates() {
				dir("files.try", searched)
			}
		}
		for _, linked := range rt.Files.Links {
			dir("files.links", linked)
		}
		for _, prefix := range rt.Files.AccelRedirect.Names() {
			dir("files.accel_redirect", rt.Files.AccelRedirect[prefix])
		}
		for _, status := range []string{"502", "503", "504"} {
			file("error_page", strings.ReplaceAll(rt.ErrorPage, route.StatusPlaceholder, status))
		}
		file("fastcgi.params", rt.FastCGI.Params["SCRIPT_FILENAME"])
		file("fastcgi.params", rt.FastCGI.Params["DOCUMENT_ROOT"])
		if root := rt.Files.Root; root != "" && !all.Covers(root) {
			for _, script := range rt.FastCGI.Scripts {
				file("fastcgi.scripts", root+script)
			}
		}
	}
	return problems, warnings
}

// warnOfExposed warns of routes that name something private, also in bootstrap_config. An error would
// keep an agent from starting with the files of an earlier release, and take its other routes down.
func (l *loader) warnOfExposed() {
	r := l.file.Runtime
	if len(r.Join.Entries) > 0 && len(l.problems) == 0 {
		r, _ = r.With(r.Join.Entries)
	}
	l.warnings = append(l.warnings, slices.Concat(r.Exposed())...)
}
