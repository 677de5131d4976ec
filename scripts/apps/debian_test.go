//go:build apps

package apps

import (
	"bufio"
	"crypto/sha1"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/internal/agents"
)

// newDebianGuide starts the agents for a package that is installed on the machine. PHP's sessions are in
// the Redis port.
func newDebianGuide(t *testing.T, name string) *guide {
	g := startGuide(t, name, "debian", `service "(`+name+`)"`, nil)
	g.pool = "php_value[session.save_handler] = redis\nphp_value[session.save_path] = \"tcp://${REDIS}\"\n"
	return g
}

func TestRoundcube(t *testing.T) {
	g := newDebianGuide(t, "roundcube")
	g.check(os.CopyFS(g.dir+"/config", os.DirFS(g.testdata("roundcube"))))
	g.check(os.Symlink("/etc/roundcube/defaults.inc.php", g.dir+"/config/defaults.inc.php"))
	g.servePHP("ROUNDCUBE_CONFIG_DIR="+g.dir+"/config", "IMAP="+g.startMailbox())
	g.browse()
}

// startMailbox starts an IMAP server at which everybody has an empty inbox.
func (s *site) startMailbox() (address string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	s.check(err)
	s.Cleanup(func() { _ = l.Close() })
	inbox := ` () "/" INBOX` + "\r\n"
	data := map[string]string{
		"CAPABILITY": "* CAPABILITY IMAP4rev1\r\n", "LIST": "* LIST" + inbox, "LSUB": "* LSUB" + inbox, "SEARCH": "* SEARCH\r\n",
		"SELECT": "* 0 EXISTS\r\n", "STATUS": "* STATUS INBOX (MESSAGES 0 UNSEEN 0)\r\n", "LOGOUT": "* BYE\r\n",
	}
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer func() { _ = conn.Close() }()
				_, _ = fmt.Fprint(conn, "* OK ready\r\n")
				for lines := bufio.NewScanner(conn); lines.Scan(); {
					words := append(strings.Fields(strings.Replace(lines.Text(), " UID ", " ", 1)), "", "")
					_, _ = fmt.Fprintf(conn, "%s%s OK done\r\n", data[words[1]], words[0])
				}
			}()
		}
	}()
	return l.Addr().String()
}

func TestPHPMyAdmin(t *testing.T) {
	g := newDebianGuide(t, "phpmyadmin")
	socket := g.startMariaDB("CREATE DATABASE shop", "CREATE USER Admin@localhost IDENTIFIED BY '"+password+"'", "GRANT ALL ON *.* TO Admin@localhost")
	g.pool += "php_admin_value[mysqli.default_socket] = " + socket + "\n"
	g.servePHP()
	g.browse()
	if text := g.fetch(http.MethodGet, "/templates/header.twig", nil); !strings.Contains(text, "no such file") {
		t.Errorf("a template is served: %.100s", text)
	}
}

func TestDokuWiki(t *testing.T) {
	g := newDebianGuide(t, "dokuwiki")
	g.run(agents.Program{Path: "cp", Args: []string{"-r", "/var/lib/dokuwiki/data", g.dir}})
	g.write("conf/local.php", "<?php $conf['useacl'] = $conf['userewrite'] = 1; $conf['savedir'] = getenv('DATA') . '/data';")
	g.write("conf/acl.auth.php", "* @ALL 1\n* @user 16\n")
	g.write("conf/users.auth.php", fmt.Sprintf("admin:%x:Admin:admin@example.com:user\n", sha1.Sum([]byte(password))))
	g.pool += "php_value[auto_prepend_file] = " + g.write("prepend.php", "<?php define('DOKU_CONF', getenv('DATA') . '/conf/');") + "\n"
	g.servePHP()
	g.browse()
}

func TestVite(t *testing.T) {
	g := startGuide(t, "vite", "files", `route "(app)" {\n  files {\n    root     =`, nil)
	source := *installed + "/vite/site" // beside its packages
	g.check(os.RemoveAll(source))
	g.check(os.CopyFS(source, os.DirFS(g.testdata("vite"))))
	g.run(agents.Program{Path: "node", Dir: source, Args: []string{"../node_modules/vite/bin/vite.js", "build", "--outDir", g.dir + "/app/dist"}})
	g.visit(1)
}
