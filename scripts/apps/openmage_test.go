//go:build apps

package apps

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/internal/agents"
)

// OpenMage keeps a set of cache entries for each tag, and flushes the union of such sets.
func TestOpenMage(t *testing.T) {
	t.Run("transactions", func(t *testing.T) { testOpenMage(newSite(t), "0") })
	t.Run("scripts", func(t *testing.T) { testOpenMage(newUnshardedSite(t), "1") })
}

func testOpenMage(s *site, useLua string) {
	const (
		formKey = `name="form_key"[^>]* value="(\w+)"`
		admin   = "/index.php/admin"
		account = "/index.php/customer/account"
	)
	set := s.serveOpenMage(useLua)
	register := func(u *user, lastName string) {
		key := u.get(account + "/create").shows(formKey)
		u.post(account+"/createpost", "form_key", key, "firstname", u.name, "lastname", lastName, "email", u.name+lastName+"@example.com",
			"password", password, "confirmation", password).shows("Thank you for registering")
	}
	customers := s.users(func(u *user) { register(u, "Early") })
	owner := s.users(func(*user) {})[0]
	key := owner.get(admin).shows(formKey)
	key = owner.post(admin, "form_key", key, "login[username]", "admin", "login[password]", openMagePassword).shows(`FORM_KEY = '(\w+)'`)

	welcome := "Default welcome msg"
	s.acrossKill(func(round int) {
		for _, u := range customers {
			u.get(account).shows("Hello, " + u.name + " Early")
		}
		guests := s.users(func(*user) {})
		register(guests[0], fmt.Sprint("Late", round))

		name := fmt.Sprint("offer-", round)
		owner.post(admin+"/cms_page/save", "form_key", key, "title", "Offer", "identifier", name, "stores[]", "0", "is_active", "1",
			"root_template", "one_column", "content", "Text of "+name).shows("The page has been saved")

		stale := welcome
		welcome = fmt.Sprint("Welcome to round ", round)
		set("design/header/welcome", welcome)
		for _, u := range guests[1:] {
			u.get("/index.php/" + name).shows("(?s)" + stale + ".*Text of " + name)
		}
		owner.get(admin + "/cache/flushSystem").shows("cache storage has been flushed")
		for _, u := range guests[1:] {
			u.get("/index.php/" + name).shows(welcome)
		}
	})
	owner.get(admin + "/cache/flushAll").shows("cache storage has been flushed")
	for _, u := range customers {
		u.get(account).shows("Hello, " + u.name + " Early")
	}
}

const openMagePassword = password + "-1" // an admin's needs a digit

// serveOpenMage installs a copy, and gives each machine its own with the manual's recipe. It returns a function
// that changes a setting in the database alone.
func (s *site) serveOpenMage(useLua string) (set func(path, value string)) {
	root := s.TempDir()
	for _, source := range []string{os.Getenv("OPENMAGE_DIR"), s.testdata("openmage")} {
		s.run(agents.Program{Path: "cp", Args: []string{"-rLT", source, root}})
	}
	socket := s.startMariaDB("CREATE DATABASE shop", "CREATE USER shop@localhost IDENTIFIED BY '"+password+"'", "GRANT ALL ON shop.* TO shop@localhost")
	s.run(agents.Program{Path: "php", Dir: root, Args: []string{
		"install.php", "--license_agreement_accepted", "yes", "--locale", "en_US", "--timezone", "UTC", "--default_currency", "USD",
		"--db_host", socket, "--db_name", "shop", "--db_user", "shop", "--db_pass", password,
		"--url", origin, "--skip_url_validation", "yes", "--use_rewrites", "no", "--use_secure", "no", "--secure_base_url", origin, "--use_secure_admin", "no",
		"--admin_firstname", "Shop", "--admin_lastname", "Owner", "--admin_email", "admin@example.com",
		"--admin_username", "admin", "--admin_password", openMagePassword,
	}})
	set = func(path, value string) {
		s.run(agents.Program{Path: "php", Dir: root, Args: []string{"set.php", path, value}})
	}
	set("system/smtp/disable", "1")
	set("customer/create_account/confirm", "0")
	set("admin/security/use_form_key", "0") // or the admin's URLs need secret keys

	manual, err := os.ReadFile("../../website/content/docs/redis.md")
	s.check(err)
	recipe := regexp.MustCompile(`(?s)<session_save>redis.*</cache>`).FindString(string(manual))
	local, err := os.ReadFile(root + "/app/etc/local.xml")
	s.check(err)
	s.serve(func(m *machine) agents.Program {
		host, _, _ := strings.Cut(m.redis, ":")
		own := strings.NewReplacer("127.0.0.1", host, "8703", port(m.redis), "<use_lua>0", "<use_lua>"+useLua).Replace(recipe)
		dir := s.TempDir()
		s.run(agents.Program{Path: "cp", Args: []string{"-rlT", root, dir}})
		s.check(os.Remove(dir + "/app/etc/local.xml")) // a hard link
		s.check(os.WriteFile(dir+"/app/etc/local.xml", regexp.MustCompile(`<session_save>.*`).ReplaceAllLiteral(local, []byte(own)), 0o600))
		return agents.Program{Path: "php", Dir: dir, Args: []string{"-S", m.App()}}
	})
	return set
}
