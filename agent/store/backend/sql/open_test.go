package sql

import (
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/store/backend"
	"github.com/rondel-project/rondel/agent/store/backend/backendtest"
	"github.com/rondel-project/rondel/agent/store/session"
)

// execute executes statements as administrator of a database.
func execute(t *testing.T, address string, statements ...string) {
	t.Helper()
	_, connector, err := parseAddress(address)
	if err != nil {
		t.Fatal(err)
	}
	db := sql.OpenDB(connector)
	defer db.Close()
	for _, statement := range statements {
		if _, err := db.Exec(statement); err != nil {
			t.Fatalf("%s: %v", statement, err)
		}
	}
}

// as replaces the user of an address.
func as(user, address string) string { return strings.Replace(address, "root@", user+":secret@", 1) }

// wantError reports an error that does not say what to do, or says too much.
func wantError(t *testing.T, address string, maxSize int64, want string) {
	t.Helper()
	s, err := Open(t.Context(), address, maxSize)
	if err == nil {
		s.Close()
	}
	if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") || strings.Contains(err.Error(), "\n") {
		t.Errorf("%s: %v\nwant %q", address, err, want)
	}
	if later := strings.Contains(want, "connection refused"); errors.Is(err, backend.ErrUnavailable) != later {
		t.Errorf("%s: %v: it must be ErrUnavailable: %v", address, err, later)
	}
}

func TestOpen_saysWhatToDo(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, kind string) {
		address, newer := servers.Database(t, kind), servers.Database(t, kind)
		base, options, _ := strings.Cut(address, "?")
		readOnly := map[string]string{"postgres": "&default_transaction_read_only=on", "mysql": "&tx_read_only=1"}[kind]
		open(t, address)
		open(t, newer)
		execute(t, newer, "UPDATE rondel_store SET version = 9")
		wantError(t, base+"9?"+options, 1, "there is no such database; create it")
		wantError(t, as("stranger", address), 1, "the database refuses this user; check the user and the password")
		wantError(t, address+readOnly, 1, "the database accepts no changes; use the address of the primary")
		wantError(t, newer, 1, "the tables in the database are of version 9, but this agent knows only version 1")
		wantError(t, kind+"://root:secret@127.0.0.1:1/x", 1, "cannot be reached: dial tcp 127.0.0.1:1: connect: connection refused")
		wantError(t, strings.Replace(address, "root@", "", 1)+"&user=stranger&password=secret", 1, "the database refuses this user")
		if kind == "mysql" {
			wantError(t, address, 1<<40, "set max_allowed_packet = ")
		}
	})
}

// A user that may not create tables can use those that somebody else has created.
func TestOpen_withoutTheRightToCreate(t *testing.T) {
	t.Parallel()
	each(t, func(t *testing.T, kind string) {
		address := servers.Database(t, kind)
		name := fmt.Sprint("eve", rand.Uint32()) // the test may run again with the same server
		eve := as(name, address)
		before := []string{"CREATE ROLE " + name + " LOGIN", "REVOKE CREATE ON SCHEMA public FROM PUBLIC"}
		if kind == "mysql" {
			before = []string{"CREATE USER " + name + " IDENTIFIED BY 'secret'", "GRANT CREATE TEMPORARY TABLES ON *.* TO " + name} // the least
		}
		execute(t, address, before...)
		wantError(t, eve, 1, "`rondel session schema "+kind+"` prints the statements that create them")

		schema, err := Schema(kind)
		if err != nil {
			t.Fatal(err)
		}
		for range 2 { // it does no harm to run them again
			execute(t, address, statements(schema)...)
		}
		wantError(t, eve, 1, "grant it SELECT, INSERT, UPDATE and DELETE on rondel_store and rondel_sessions")

		execute(t, address, "GRANT SELECT, INSERT, UPDATE, DELETE ON rondel_store TO "+name, "GRANT SELECT, INSERT, UPDATE, DELETE ON rondel_sessions TO "+name)
		s := open(t, eve)
		if err := s.Save(t.Context(), backend.Change{Next: backendtest.NewSession(backendtest.NewID(), session.Version{}, 10)}); err != nil {
			t.Error(err)
		}
		if n, err := s.Sweep(t.Context(), time.Now().Add(100*time.Hour)); n != 1 || err != nil {
			t.Errorf("%d deleted, %v", n, err)
		}
	})
}

func TestAddress_errors(t *testing.T) {
	t.Parallel()
	for address, want := range map[string]string{
		"":                                             "must begin with postgres:// or mysql://",
		"ada:secret@tcp(db)/shop":                      "must begin with postgres:// or mysql://",
		"postgres://ada:sec/ret@db/a":                  "must have the form postgres://USER:PASSWORD@HOST:PORT/DATABASE",
		"mysql://ada:1/secret@db/shop":                 "must have the form mysql://",
		"mysql://ada:se@secret@db/a":                   "write special characters of the password with %",
		"mysql://ada:secret@db":                        "must end with the name of the database",
		"mysql://ada:secret@db/a?ssl-ca=/nowhere":      "ssl-ca: open /nowhere: no such file",
		"mysql://ada:secret@db/a?timeout=soon":         `an option behind the ? is wrong: time: invalid duration "soon"`,
		"postgres://ada:secret@db/a?sslmode=sometimes": "sslmode is invalid",
	} {
		_, _, err := parseAddress(address)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v\nwant %q", address, err, want)
		}
	}
}

func FuzzAddress(f *testing.F) {
	for _, seed := range []string{"", "p/", "1/", "a@", "#", "?", "%", "%zz", ":", "1?x=", "[", "\x00"} {
		f.Add(seed, "")
		f.Add("", seed)
	}
	f.Fuzz(func(t *testing.T, before, behind string) {
		for _, scheme := range []string{"postgres", "mysql"} {
			address := scheme + "://ada:" + before + "hunter2" + behind + "@localhost/shop"
			if _, _, err := parseAddress(address); err != nil && strings.Contains(err.Error(), "hunter2") {
				t.Errorf("%q: %v", address, err)
			}
		}
	})
}
