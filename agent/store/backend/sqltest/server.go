package sqltest

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	_ "github.com/go-sql-driver/mysql" // registers the driver
	_ "github.com/jackc/pgx/v5/stdlib" // registers the driver

	"github.com/rondel-project/rondel/internal/agents"
	"github.com/rondel-project/rondel/internal/needtest"
)

// startTimeout is how long a server has to start, on a busy machine.
const startTimeout = 3 * time.Minute

// Server is a database server.
type Server struct {
	kind    string
	dir     string
	owner   *syscall.Credential // nil: the user of this process
	options []string
	process *agents.Process // the last one; nil before the first
	db      *sql.DB         // for creating databases
}

// kinds say how the servers are used. A %s stands for the directory. MariaDB needs a tmpdir of its
// own: when it starts, it deletes the temporary tables of other servers there.
var kinds = map[string]struct {
	driver, admin string   // how to connect as administrator
	url           string   // of a database; %[2]s is its name
	create, start []string // programs with arguments
	unsafe        string   // see Unsafe
	packages      string   // of Debian
}{
	"postgres": {
		driver: "pgx", admin: "postgres://root@/postgres?host=%s",
		url:      "postgres://root@/%[2]s?host=%[1]s",
		create:   []string{"initdb", "--no-sync", "--no-locale", "--encoding=UTF8", "--auth=trust", "--username=root", "--pgdata=%s/data"},
		start:    []string{"postgres", "-D", "%s/data", "-k", "%s", "--listen_addresses="},
		unsafe:   "fsync=off",
		packages: "postgresql",
	},
	"mysql": {
		driver: "mysql", admin: "root@unix(%s/socket)/",
		url:      "mysql://root@/%[2]s?socket=%[1]s/socket",
		create:   []string{"mariadb-install-db", "--no-defaults", "--auth-root-authentication-method=normal", "--skip-test-db", "--datadir=%s/data", "--tmpdir=%s"},
		start:    []string{"mariadbd", "--no-defaults", "--datadir=%s/data", "--socket=%s/socket", "--pid-file=%s/pid", "--tmpdir=%s", "--skip-networking"},
		unsafe:   "innodb-flush-log-at-trx-commit=2",
		packages: "mariadb-server-core mariadb-client-core",
	},
}

// Start starts a new server. The kind is "postgres" or "mysql", an option NAME=VALUE.
func Start(kind string, options ...string) (*Server, error) {
	s := &Server{kind: kind, options: options}
	if err := s.create(); err != nil {
		s.Close()
		return nil, fmt.Errorf("start %s: %w", kind, err)
	}
	return s, nil
}

// Unsafe returns an option that saves time. The server keeps what it has committed when it is
// killed, but not when the machine crashes.
func Unsafe(kind string) string { return kinds[kind].unsafe }

func (s *Server) create() (err error) {
	if s.dir, err = os.MkdirTemp("", "rondel-"); err != nil {
		return err
	}
	if os.Getuid() == 0 {
		if s.owner, err = nobody(); err != nil {
			return err
		}
		if err := os.Chown(s.dir, int(s.owner.Uid), int(s.owner.Gid)); err != nil {
			return err
		}
	}
	create, err := s.start(kinds[s.kind].create)
	if err != nil {
		return err
	}
	if <-create.Ended(); !create.State().Success() {
		return fmt.Errorf("%s: %s\n%s", create.Path, create.State(), create.Tail(20))
	}
	if s.db, err = sql.Open(kinds[s.kind].driver, fmt.Sprintf(kinds[s.kind].admin, s.dir)); err != nil {
		return err
	}
	s.db.SetMaxIdleConns(0) // the driver logs errors for idle connections to a killed server
	return s.Run()
}

// nobody returns the user that has no rights.
func nobody() (*syscall.Credential, error) {
	u, err := user.Lookup("nobody")
	if err != nil {
		return nil, err
	}
	uid, err1 := strconv.ParseUint(u.Uid, 10, 32)
	gid, err2 := strconv.ParseUint(u.Gid, 10, 32)
	return &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}, errors.Join(err1, err2)
}

// start starts a program as the user that owns the server's directory.
func (s *Server) start(words []string, options ...string) (*agents.Process, error) {
	path, err := needtest.Find(words[0])
	if err != nil {
		return nil, fmt.Errorf("%w; on Debian: sudo apt-get install %s", err, kinds[s.kind].packages)
	}
	p := agents.Program{Name: words[0], Path: path, Dir: s.dir, Log: filepath.Join(s.dir, "log")}
	p.Attributes = func(a *syscall.SysProcAttr) { a.Credential = s.owner }
	for _, word := range words[1:] {
		p.Args = append(p.Args, strings.ReplaceAll(word, "%s", s.dir))
	}
	p.Args = append(p.Args, options...)
	return p.Start()
}

// Need skips a test if the server of a kind is not installed. In CI the test fails instead.
func Need(t testing.TB, kind string) {
	t.Helper()
	needtest.Program(t, kinds[kind].create[0], kinds[kind].packages)
	needtest.Program(t, kinds[kind].start[0], kinds[kind].packages)
}

// Run starts the server again after Kill, and waits until it responds.
func (s *Server) Run() (err error) {
	options := slices.Clone(s.options)
	for i := range options {
		options[i] = "--" + options[i]
	}
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	for {
		// PostgreSQL does not start until all processes of the killed server have ended.
		if s.process, err = s.start(kinds[s.kind].start, options...); err != nil {
			return err
		}
		for s.process.Alive() {
			err := s.db.PingContext(ctx)
			if err == nil {
				return nil
			}
			if ctx.Err() != nil {
				return fmt.Errorf("%w\n%s", err, s.process.Tail(20))
			}
			select {
			case <-s.process.Ended():
			case <-time.After(10 * time.Millisecond):
			}
		}
	}
}

// Kill ends the server at once, as a crash would.
func (s *Server) Kill() {
	if s.process != nil {
		_ = s.process.Kill() // it may have ended already
		<-s.process.Ended()
	}
}

// PID returns the id of the server's first process.
func (s *Server) PID() int { return s.process.Pid }

// Exec executes a statement as administrator.
func (s *Server) Exec(statement string) error {
	_, err := s.db.Exec(statement)
	return err
}

// Database creates a database and returns its address.
func (s *Server) Database(name string) (url string, err error) {
	if err := s.Exec("CREATE DATABASE " + name); err != nil {
		return "", err
	}
	return fmt.Sprintf(kinds[s.kind].url, s.dir, name), nil
}

// Connect connects as administrator to the database at an address that Database has returned.
func (s *Server) Connect(url string) (*sql.DB, error) {
	if s.kind == "mysql" { // its driver has addresses of another form
		name, _, _ := strings.Cut(strings.TrimPrefix(url, "mysql://root@/"), "?")
		url = fmt.Sprintf(kinds[s.kind].admin, s.dir) + name
	}
	return sql.Open(kinds[s.kind].driver, url)
}

// Close ends the server and deletes its data.
func (s *Server) Close() {
	if s.db != nil {
		s.db.Close()
	}
	s.Kill()
	if s.dir != "" {
		os.RemoveAll(s.dir)
	}
}
