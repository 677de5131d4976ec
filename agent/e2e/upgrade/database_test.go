package upgrade

import (
	"database/sql"
	"fmt"
	"os"
	"strings"
)

// dumpFile has the statements that create and fill a site's tables.
const dumpFile = "store.sql"

func (s *site) connect() *sql.DB {
	db, err := databases.Server(s.t, s.store).Connect(s.dsn)
	must(s.t, err)
	s.t.Cleanup(func() { must(s.t, db.Close()) })
	return db
}

func (s *site) dumpDatabase() {
	db := s.connect()
	dump := s.run("session", "schema", s.store) + "\nDELETE FROM rondel_store;\n"
	for _, table := range []string{"rondel_store", "rondel_sessions"} {
		rows, err := db.Query("SELECT * FROM " + table)
		must(s.t, err)
		columns, err := rows.Columns()
		must(s.t, err)
		for rows.Next() {
			values, literals := make([]any, len(columns)), make([]string, len(columns))
			for i := range values {
				values[i] = &values[i]
			}
			must(s.t, rows.Scan(values...))
			for i, v := range values {
				literals[i] = s.literal(v)
			}
			dump += fmt.Sprintf("INSERT INTO %s (%s) VALUES (%s);\n", table, strings.Join(columns, ", "), strings.Join(literals, ", "))
		}
		must(s.t, rows.Err())
	}
	must(s.t, os.WriteFile(s.path(dumpFile), []byte(dump), 0o600))
}

func (s *site) literal(v any) string {
	b, isBytes := v.([]byte)
	switch {
	case !isBytes:
		return fmt.Sprintf("'%v'", v)
	case s.store == "mysql":
		return fmt.Sprintf("x'%x'", b)
	}
	return fmt.Sprintf(`'\x%x'`, b)
}

func (s *site) loadDatabase() {
	db := s.connect()
	dump, err := os.ReadFile(s.path(dumpFile))
	must(s.t, err)
	for statement := range strings.SplitSeq(strings.TrimSpace(string(dump)), ";\n") {
		_, err := db.Exec(statement)
		must(s.t, err)
	}
}
