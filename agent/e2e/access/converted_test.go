package access

import (
	"cmp"
	"errors"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/gohcl"

	"github.com/rondel-project/rondel/internal/releasetest"
)

// What the last release converted from nginx keeps working, too. Here -seeds is the number of
// requests for each site.
func TestLastRelease_convertedSites(t *testing.T) {
	v := startComparison(t, 1)
	for _, dir := range []string{"../convert/testdata", "../../../command/convert/nginx/testdata"} {
		files, err := filepath.Glob(dir + "/*.conf")
		must(t, err)
		if len(files) == 0 {
			t.Fatalf("no nginx files in %s", dir)
		}
		for _, file := range files {
			s := convertedSite(t, file)
			for _, p := range v.proxies {
				p.awaitServices(s.services)
			}
			v.visit(s, generateRequests(s, *firstSeed, int(cmp.Or(*seeds, 50))))
		}
	}
	v.requireShare(served, 25)
}

// machineOptions are the options that name something on the machine of nginx, with their stand-ins.
var machineOptions = map[*regexp.Regexp]string{
	regexp.MustCompile(`\b(root|error_page)( += ")`): "${1}${2}$$SITE",
	regexp.MustCompile(`\b(file += ")[^"]*`):         "${1}$$USERS",
	regexp.MustCompile(`\b(url += ")[^"]*`):          "${1}$$SSO",
}

// convertedSite returns the routes that the last release makes of an nginx file, with the test's
// own back ends and files.
func convertedSite(t *testing.T, file string) *site {
	out, err := exec.Command(releasetest.Binary(t, lastRelease), "convert", "nginx", file).Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.ExitCode() != 1 { // 1: it has reported a difference
		must(t, err)
	}
	s := &site{title: file, tree: newTree(), services: map[string]backend{}}
	for _, block := range parseBlocks(t, string(out)) {
		switch block.Type {
		case "route":
			text := string(block.Range().SliceBytes(out))
			for option, standIn := range machineOptions {
				text = option.ReplaceAllString(text, standIn)
			}
			s.routes = append(s.routes, parseRoute(t, text))
		case "service":
			service := struct {
				Name     string   `hcl:"name,optional"`
				Protocol string   `hcl:"protocol,optional"`
				Other    hcl.Body `hcl:",remain"`
			}{Name: block.Labels[0]}
			if problems := gohcl.DecodeBody(block.Body, nil, &service); problems.HasErrors() {
				t.Fatal(problems)
			}
			s.services[service.Name] = application
			if service.Protocol == "fastcgi" {
				s.services[service.Name] = fastCGI
			}
		}
	}
	s.fillRoots()
	return s
}

// fillRoots puts a generated tree into each root, and some files below the paths of its routes.
func (s *site) fillRoots() {
	generated := newGenerator(*firstSeed, 2).tree()
	for _, r := range s.routes {
		if r.Files.Root == "" {
			continue
		}
		move := strings.NewReplacer(siteRoot, r.Files.Root).Replace
		for file := range generated.files {
			s.tree.files[move(file)] = true
		}
		for link, target := range generated.links {
			s.tree.links[move(link)] = move(target)
		}
		for _, dir := range append([]string{"/wp-admin/", "/tool/", "/bundles/"}, r.paths...) {
			if strings.HasSuffix(dir, "/") && !strings.HasSuffix(dir, ".php/") { // that is a script with PATH_INFO
				for _, file := range []string{"index.php", "index.html", "edit.php", "a.css", "a.sql", "a.sql.gz"} {
					s.tree.files[r.Files.Root+dir+file] = true
				}
			}
		}
	}
}
