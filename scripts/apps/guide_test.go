//go:build apps

package apps

import (
	"bytes"
	"fmt"
	"image"
	"image/png"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/internal/needtest"
)

// guide is a site whose agents are its only web servers, configured by a page of the manual.
type guide struct {
	*site
	name    string // of the application in browser/visit.cjs
	service string
	origin  string
	pool    string // further lines for php-fpm
}

// newGuide starts the agents with the first configuration of an application's page.
func newGuide(t *testing.T, name string) *guide { return newUnpackedGuide(t, name, name, `\w+`) }

// newUnpackedGuide is startGuide for an application that test.sh has unpacked into a directory of the page's name.
func newUnpackedGuide(t *testing.T, name, page, service string) *guide {
	return startGuide(t, name, page, `service "(`+service+`)"`, func(g *guide, _ *machine) []string {
		return []string{"/usr/share/", *installed + "/" + page + "/usr/share/", "/var/lib/", g.dir + "/"}
	})
}

// startGuide starts the agents with the configuration of a page that begins with a pattern, whose group is
// the service. It changes only paths and addresses: changes returns old and new ones, and may be nil.
func startGuide(t *testing.T, name, page, pattern string, changes func(*guide, *machine) []string) *guide {
	text, err := os.ReadFile("../../website/content/docs/" + page + ".md")
	found := regexp.MustCompile("(?s)```hcl\n(" + pattern + ".*?)```").FindStringSubmatch(string(text))
	if found == nil || strings.Count(found[1], "\n") > 30 {
		t.Fatalf("the page needs a configuration of at most 30 lines: %v", err)
	}
	g := &guide{site: newMachines(t), name: name, service: found[2]}
	g.startAgents(func(m *machine) string {
		pairs := []string{"/srv/", g.dir + "/", "/run/php/php-fpm.sock", g.socket(m), "/run/app/app.sock", g.socket(m)}
		if changes != nil {
			pairs = append(pairs, changes(g, m)...)
		}
		return "-config-file=" + g.write(m.Addr+".hcl", strings.NewReplacer(pairs...).Replace(found[1]))
	})
	g.origin = "http://" + g.balance()
	return g
}

func (g *guide) socket(m *machine) string { return g.dir + "/" + m.Addr + ".sock" }

// write writes a shared file, and returns its path.
func (g *guide) write(name, text string) string {
	path := filepath.Join(g.dir, name)
	g.check(os.MkdirAll(filepath.Dir(path), 0o700))
	g.check(os.WriteFile(path, []byte(text), 0o600))
	return path
}

// balance returns an address that gives each TCP connection to the next living agent.
func (g *guide) balance() string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	g.check(err)
	g.Cleanup(func() { _ = l.Close() })
	pass := func(to, from net.Conn) {
		_, _ = io.Copy(to, from)
		_ = to.Close()
	}
	go func(all []*machine) {
		for turn := 0; ; turn++ {
			client, err := l.Accept()
			if err != nil {
				return
			}
			m := all[turn%len(all)]
			if m.instance != nil && !m.instance.Alive() {
				m = all[(turn+1)%len(all)]
			}
			agent, err := net.Dial("tcp", m.Proxy())
			if err != nil {
				_ = client.Close()
				continue
			}
			go pass(agent, client)
			go pass(client, agent)
		}
	}(slices.Clone(g.machines))
	return l.Addr().String()
}

// serve starts an instance on each machine's socket.
func (g *guide) serve(instance func(socket string) agents.Program) {
	for _, m := range g.machines {
		p := instance(g.socket(m))
		p.Env = slices.Concat(p.Env, []string{"REDIS=" + m.redis, "DATA=" + g.dir, "ORIGIN=" + g.origin})
		m.instance = g.start(p)
	}
	g.awaitInstances(g.service)
}

func (g *guide) servePHP(env ...string) {
	g.serve(func(socket string) agents.Program {
		conf := fmt.Sprintf("error_log = %s.log\n[www]\nlisten = %[1]s\npm = static\npm.max_children = 2\nclear_env = no\n", socket) + g.pool
		return agents.Program{Path: needtest.Program(g, "php-fpm", "php-fpm"), Env: env, Args: []string{"-FR", "-y", g.write(filepath.Base(socket)+".conf", conf)}}
	})
}

// browse lets a user work in Chromium before and after their machine is killed.
func (g *guide) browse() {
	g.acrossKill(func(round int) {
		photo, file := image.NewGray(image.Rect(0, 0, 1000, 600)), &bytes.Buffer{}
		_, _ = rand.NewChaCha8([32]byte{byte(round)}).Read(photo.Pix) // too large for a buffer's memory
		g.check(png.Encode(file, photo))
		g.write(fmt.Sprintf("photo%d.png", round), file.String())
		if g.visit(round); round == 1 {
			i := g.usersMachine()
			g.machines[0], g.machines[i], g.cluster[0], g.cluster[i] = g.machines[i], g.machines[0], g.cluster[i], g.cluster[0]
		}
	})
	g.Log("screenshots are in", *installed+"/screenshots")
}

func (g *guide) visit(round int) {
	g.run(agents.Program{Path: "node", Args: []string{g.testdata("browser/visit.cjs"), g.name, strconv.Itoa(round)}, Env: []string{
		"NODE_PATH=" + *installed + "/browser/node_modules", "CHROMIUM=" + needtest.Program(g, "chromium", "chromium"),
		"DATA=" + g.dir, "ORIGIN=" + g.origin, "PASSWORD=" + password, "SCREENSHOTS=" + *installed + "/screenshots",
	}})
}

// usersMachine returns the index of the machine whose instance got the browser's last request.
func (g *guide) usersMachine() (index int) {
	cookies, err := os.ReadFile(g.dir + "/cookies.json")
	id := regexp.MustCompile(`"RONDEL",\s*"value": "([^."]+)`).FindSubmatch(cookies)
	if id == nil {
		g.Fatalf("the browser has no cookie of the proxy: %v", err)
	}
	g.await("the user's last request", func() bool {
		session, err := g.cluster[0].API.Sessions().Explain(g.Context(), string(id[1]))
		if err != nil || session.Last == nil {
			return false
		}
		index = slices.Index(g.cluster, g.cluster.Find(session.Last.Member))
		return true
	})
	return index
}

// fetch returns the body of a response.
func (g *guide) fetch(method, path string, body io.Reader) string {
	q, err := http.NewRequestWithContext(g.Context(), method, g.origin+path, body)
	g.check(err)
	response, err := (&http.Client{Timeout: patience}).Do(q)
	g.check(err)
	text, err := io.ReadAll(response.Body)
	g.check(err)
	g.check(response.Body.Close())
	return string(text)
}

// hides checks that a PHP file among the uploads is neither run nor served.
func (g *guide) hides(path string) {
	g.write(g.name+path, "<?php echo 'uploaded code';")
	for _, spelling := range []string{path, path + "/index.php", "/index.php/.." + path} {
		if strings.Contains(g.fetch(http.MethodGet, spelling, nil), "uploaded code") {
			g.Errorf("%s is run or served", spelling)
		}
	}
}
