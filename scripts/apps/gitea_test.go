//go:build apps

package apps

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/rondel-project/rondel/internal/agents"
)

func TestGitea(t *testing.T) {
	s := newSite(t)
	gitea := configureGitea(s)
	s.run(gitea(s.machines[0], "migrate"))
	s.serve(func(m *machine) agents.Program { return gitea(m, "web") })
	submit := func(u *user, path string, pairs ...string) page {
		return u.post(path, append(pairs, "_csrf", u.get(path).shows(`csrfToken: '(.*?)'`))...)
	}
	signedIn := func(u *user) string { return "Signed in as <strong>" + u.name }
	users := s.users(func(u *user) {
		submit(u, "/user/sign_up", "user_name", u.name, "email", u.name+"@example.com", "password", password, "retype", password).shows(signedIn(u))
	})
	owner := users[0]
	submit(owner, "/repo/create", "uid", "1", "repo_name", "notes", "auto_init", "on", "readme", "Default").shows("Initial commit")
	s.acrossKill(func(round int) {
		for _, u := range users {
			u.get("/Ann/notes").shows("(?s)" + signedIn(u) + ".*Initial commit") // the commit is cached
		}
		for i := range 2 { // each takes and releases the wiki's lock
			title := fmt.Sprintf("Page%d%d", round, i)
			submit(owner, "/Ann/notes/wiki?action=_new", "title", title, "content", "Text of "+title).shows(title)
			users[1].get("/Ann/notes/wiki/" + title).shows("Text of " + title)
		}
	})
}

// configureGitea writes each machine's configuration, and returns a function that makes commands.
func configureGitea(s *site) func(m *machine, command string) agents.Program {
	// Gitea does not run as root. Another user needs a directory and a binary within their reach.
	var account *syscall.Credential
	own := func(string) {}
	if os.Geteuid() == 0 {
		const nobody = 65534
		account = &syscall.Credential{Uid: nobody, Gid: nobody}
		own = func(path string) { s.check(os.Chown(path, nobody, nobody)) }
	}
	own(filepath.Dir(s.dir))
	own(s.dir)
	s.run(agents.Program{Path: "install", Args: []string{*installed + "/gitea/bin/gitea", s.dir}})

	template, err := os.ReadFile(s.testdata("gitea/app.ini"))
	s.check(err)
	queue := s.startRedis()
	config := func(m *machine) string { return filepath.Join(s.dir, m.App()+".ini") }
	for _, m := range s.machines {
		values := map[string]string{"DATA": s.dir, "HOST": m.Addr, "PORT": port(m.App()), "REDIS": m.redis, "QUEUE": queue, "SURVIVOR": s.machines[2].App()}
		s.check(os.WriteFile(config(m), []byte(os.Expand(string(template), func(name string) string { return values[name] })), 0o600))
		own(config(m))
	}
	return func(m *machine, command string) agents.Program {
		return agents.Program{
			Path: s.dir + "/gitea", Args: []string{command, "--config", config(m)}, Dir: s.dir, Env: []string{"HOME=" + s.dir},
			Attributes: func(a *syscall.SysProcAttr) { a.Credential = account },
		}
	}
}
