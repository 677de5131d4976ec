//go:build apps

package apps

import (
	"fmt"
	"strconv"
	"testing"

	"github.com/rondel-project/rondel/internal/agents"
)

func TestWagtail(t *testing.T) {
	s := newSite(t)
	python := func(args ...string) agents.Program {
		return agents.Program{Path: "python3", Args: append([]string{"-S"}, args...), Dir: s.dir, Env: []string{
			"PYTHONPATH=" + *installed + "/wagtail:" + s.testdata("wagtail"), "DJANGO_SETTINGS_MODULE=blog.settings", "REDIS=" + s.machines[0].redis,
		}}
	}
	s.run(python(append([]string{"-m", "blog.populate", password}, names...)...))
	s.serve(func(m *machine) agents.Program {
		return python("-m", "django", "runserver", "--noreload", "--skip-checks", m.App())
	})
	submit := func(u *user, path string, pairs ...string) page {
		token := u.get(path).shows(`name="csrfmiddlewaretoken" value="(\w+)"`)
		return u.post(path, append(pairs, "csrfmiddlewaretoken", token)...)
	}
	users := s.users(func(u *user) {
		submit(u, "/admin/login/", "username", u.name, "password", password).shows(u.name)
	})
	s.acrossKill(func(round int) {
		slug := fmt.Sprint("post-", round)
		submit(users[round], "/admin/pages/add/blog/post/2/", "title", slug, "slug", slug, "image", strconv.Itoa(round), "action-publish", "yes").shows("created and published")
		for _, u := range users {
			u.get("/" + slug + "/").shows(`(?s)Hello ` + u.name + `.*srcset="\S+ 40w, \S+ 80w"`)
		}
	})
	s.run(python("-c", "from django.core.cache import cache; cache.set('a', 1); cache.clear(); assert cache.get('a') is None"))
	for _, u := range users {
		u.get("/post-1/").shows("Hello " + u.name)
	}
}
