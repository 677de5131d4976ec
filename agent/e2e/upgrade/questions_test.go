package upgrade

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/internal/releasetest"
)

// ownFiles are the routes of an agent whose files the others lack. ROOT stands for their directory.
const ownFiles = `route "files" {
	path = "/files"
	files {
		root = "ROOT/public"
		hide = ["*.yml"]
	}
}
route "private" {
	path = "/files/private"
	files { root = "ROOT/public" }
	basic_auth { file = "ROOT/users" }
}`

func TestRollingUpgrade_releasesAnswerEachOther(t *testing.T) {
	t.Parallel()
	old := releasetest.Binary(t, previous)
	s := newSite(t, 3, "memory")
	for _, a := range s.Cluster {
		root, content := t.TempDir(), &fstest.MapFile{Data: []byte("of " + a.Name)}
		must(t, os.CopyFS(root, fstest.MapFS{
			"public/files/" + a.Name + ".txt":         content,
			"public/files/" + a.Name + ".yml":         content,
			"public/files/private/" + a.Name + ".txt": content,
			"users":      {Data: []byte("ann:{PLAIN}secret\n")},
			"routes.hcl": {Data: []byte(strings.ReplaceAll(ownFiles, "ROOT", root))},
		}))
		a.Args = append(a.Args, "-config-file="+filepath.Join(root, "routes.hcl"))
	}
	s.launch(old, s.Cluster[0]) // they also create the cluster together
	s.start(program, s.Cluster[1:]...)
	for _, asker := range s.Cluster {
		for _, holder := range s.Cluster {
			s.checkFiles(asker, holder)
		}
	}
	s.checkListings()
}

func (s *site) checkFiles(asker, holder *agents.Agent) {
	s.t.Helper()
	for _, x := range []struct{ login, path, want string }{
		{"", "/files/NAME.txt", "200 of " + holder.Name},
		{"", "/files/NAME.yml", "404"},
		{"", "/files/private/NAME.txt", "401"},
		{"ann:secret@", "/files/private/NAME.txt", "200 of " + holder.Name},
	} {
		path := strings.ReplaceAll(x.path, "NAME", holder.Name)
		if got := get(asker, x.login, path); !strings.HasPrefix(got, x.want) {
			s.t.Errorf("%s%s%s: %q, want %q", x.login, asker.Name, path, got, x.want)
		}
	}
}

// checkListings counts keys at each agent, and scans them with a cursor that goes from agent to agent.
func (s *site) checkListings() {
	s.t.Helper()
	var want, got []string
	for n := range 60 {
		want = append(want, fmt.Sprintf("{%02d}new", n))
		_, err := command(s.Cluster[n%3], fmt.Sprintf("SET {%02d}old v; RENAME {%02d}old {%02d}new", n, n, n))
		must(s.t, err)
	}
	for _, a := range s.Cluster {
		if size, err := command(a, "DBSIZE"); err != nil || size != fmt.Sprint(len(want)) {
			s.t.Errorf("DBSIZE at %s: %q, %v", a.Name, size, err)
		}
	}
	for cursor, n := "0", 0; cursor != "0" || n == 0; n++ {
		reply, err := command(s.Cluster[n%3], "SCAN "+cursor+" COUNT 5")
		must(s.t, err)
		words := strings.Fields(strings.NewReplacer("[", "", "]", "").Replace(reply))
		cursor, got = words[0], append(got, words[1:]...)
	}
	if slices.Sort(got); !slices.Equal(slices.Compact(got), want) {
		s.t.Errorf("SCAN finds %q", got)
	}
}
