package sessions_test

import (
	"database/sql"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/store/backend/sqltest"
	"github.com/rondel-project/rondel/agent/store/session"
)

// BenchmarkStores compares the places of sessions, with three agents for each. It is `make
// bench-stores`; the parameters are those of BenchmarkPeers. Agents of another commit use a database
// of their own on the same server. Clients read and write over HTTP, at the owners. As many clients also send the statement that saves a session straight to the
// database, and writes to the database through agents are compared with that. A third case has a
// plain HTTP server between the clients and the statement.
//
// The processor time is that of agents, database and clients: in one case the clients have the
// work of the database's driver, in another one the agents do.
func BenchmarkStores(b *testing.B) {
	o := readOptions(b)
	var reads, writes []peerCase
	var versions []string
	for _, place := range []string{"ring", "ring on disk", "file", "postgres", "mysql"} {
		backend, store := "", ""
		var db *database
		switch place {
		case "ring on disk":
			backend, store = string(config.Disk), b.TempDir()
		case "file":
			backend, store = config.File, b.TempDir()
			if err := os.Chmod(store, 0o700); err != nil {
				b.Fatal(err)
			}
		case "postgres", "mysql":
			db = startDatabase(b, place)
			backend, store = config.SQL, db.address
			versions = append(versions, db.version(b))
		}
		start := func(program, store string) *rondelPeers {
			agents := startAgents(b, program, backend, store)
			for _, p := range agents.procs {
				p.create(b, "home", 4*clients, "home", 1)
			}
			return agents
		}
		agents := start(os.Args[0], store)
		others := func() []int {
			if db == nil {
				return []int{os.Getpid()}
			}
			return append(db.pids(), os.Getpid())
		}
		pids := func() []int { return append(agents.PIDs(), others()...) }
		read := peerCase{name: "read, " + place, to: "read, ring", agents: agents, pids: pids, run: agents.http("GET", "home", 0)}
		write := peerCase{name: "write, " + place, to: "write, ring", agents: agents, pids: pids, run: agents.http("PUT", "home", 0)}
		if db != nil {
			write.to = "statement alone, " + place
			saves := db.saves(b, agents.procs[0])
			writes = append(writes, peerCase{name: write.to, pids: others, run: db.run(saves)},
				peerCase{name: "statement behind net/http, " + place, to: write.to, pids: others, run: db.run(behindHTTP(b, saves))})
			if o.against != "" {
				store, err := db.Database("earlier")
				if err != nil {
					b.Fatal(err)
				}
				before := start(o.against, store)
				writes = append(writes, peerCase{
					name: "before: " + write.name, to: write.to, agents: before,
					pids: func() []int { return append(before.PIDs(), others()...) }, run: before.http("PUT", "home", 0),
				})
			}
		}
		reads, writes = append(reads, read), append(writes, write)
	}
	publish(b, "stores", compare(b, o, append(reads, writes...)), versions...)
}

type database struct {
	*sqltest.Server
	kind, address string
}

func startDatabase(b *testing.B, kind string) *database {
	server, err := sqltest.Start(kind, "max_connections=200") // for the agents and the clients
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(server.Close)
	address, err := server.Database("bench")
	if err != nil {
		b.Fatal(err)
	}
	return &database{server, kind, address}
}

// pids returns the server's processes. PostgreSQL has one for each connection.
func (d *database) pids() []int {
	pids := []int{d.PID()}
	children, _ := os.ReadFile(fmt.Sprintf("/proc/%d/task/%[1]d/children", d.PID()))
	for _, child := range strings.Fields(string(children)) {
		pid, _ := strconv.Atoi(child)
		pids = append(pids, pid)
	}
	return pids
}

// open connects to the database without an agent.
func (d *database) open() (*sql.DB, error) {
	if d.kind == "postgres" {
		return sql.Open("pgx", d.address)
	}
	u, err := url.Parse(d.address)
	if err != nil {
		return nil, err
	}
	return sql.Open("mysql", fmt.Sprintf("root@unix(%s)%s", u.Query().Get("socket"), u.Path))
}

// version returns the server's name and version.
func (d *database) version(b *testing.B) string {
	db, err := d.open()
	if err != nil {
		b.Fatal(err)
	}
	defer db.Close()
	var text string
	if err := db.QueryRow("SELECT version()").Scan(&text); err != nil {
		b.Fatal(err)
	}
	if number, _, ok := strings.Cut(text, "-MariaDB"); ok {
		return "MariaDB " + number
	}
	text, _, _ = strings.Cut(text, " (")
	return text
}

// prepare prepares a statement with the database's own placeholders.
func (d *database) prepare(b *testing.B, conn *sql.Conn, text string) *sql.Stmt {
	for i := 1; d.kind == "postgres" && strings.Contains(text, "?"); i++ {
		text = strings.Replace(text, "?", fmt.Sprint("$", i), 1)
	}
	statement, err := conn.PrepareContext(b.Context(), text)
	if err != nil {
		b.Fatal(err)
	}
	return statement
}

// saves returns clients that save sessions of an agent with the statement that agents use. Each has
// a connection and sessions of its own.
func (d *database) saves(b *testing.B, owner *peerProcess) []func() error {
	db, err := d.open()
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { db.Close() })
	owner.create(b, "direct", 12*clients, "direct", 1) // as many as three agents have
	var workers []func() error
	for ids := range slices.Chunk(owner.ids["direct"], 12) {
		conn, err := db.Conn(b.Context())
		if err != nil {
			b.Fatal(err)
		}
		load := d.prepare(b, conn, "SELECT version, size, data FROM rondel_sessions WHERE id = ?")
		update := d.prepare(b, conn, "UPDATE rondel_sessions SET version = ?, dead = ?, group_name = ?, principal = ?, size = ?, saved = ?, deadline = ?, data = ? WHERE id = ? AND version = ?")
		var saves []func() error
		for _, id := range ids {
			var text string
			var size int
			var data []byte
			if err := load.QueryRow([]byte(id)).Scan(&text, &size, &data); err != nil {
				b.Fatal(err)
			}
			version, err := session.ParseVersion(text)
			if err != nil {
				b.Fatal(err)
			}
			saves = append(saves, func() error {
				base, now := version.String(), time.Now()
				version.Ver++
				result, err := update.Exec(version.String(), false, []byte{}, []byte{}, size, now.UnixMilli(), now.Add(time.Hour).UnixMilli(), data, []byte(id), base)
				if err != nil {
					return err
				}
				if rows, err := result.RowsAffected(); err != nil || rows != 1 {
					return fmt.Errorf("%d rows were changed: %w", rows, err)
				}
				return nil
			})
		}
		next := 0
		workers = append(workers, func() error {
			next = (next + 1) % len(saves)
			return saves[next]()
		})
	}
	return workers
}

// behindHTTP puts an HTTP server between clients and what they do.
func behindHTTP(b *testing.B, work []func() error) (clients []func() error) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, err := io.Copy(io.Discard, r.Body)
		if i, _ := strconv.Atoi(r.URL.Path[1:]); err == nil {
			err = work[i]()
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
		}
	}))
	b.Cleanup(server.Close)
	for i := range work {
		l := dialLine(b, server.Listener.Addr().String())
		request := fmt.Appendf(nil, "PUT /%d HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1024\r\n\r\n%s", i, text(1024))
		clients = append(clients, func() error { return l.http(request) })
	}
	return clients
}

func (d *database) run(clients []func() error) func(*testing.B, time.Duration) tally {
	return func(b *testing.B, t time.Duration) tally {
		lats, err := drive(t, clients)
		if err != nil {
			b.Fatal(d.kind, ": ", err)
		}
		return tallyOf(lats)
	}
}
