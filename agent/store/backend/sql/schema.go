package sql

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"strings"

	"github.com/rondel-project/rondel/agent/store/backend"
)

// Schema returns the statements that create the tables in a database, "postgres" or "mysql".
func Schema(database string) (string, error) {
	if d := dialectOf(database); d != nil {
		return strings.Join(d.versions, ""), nil
	}
	return "", fmt.Errorf("%q cannot keep sessions: use postgres or mysql", database)
}

// prepare brings the tables up to date, and checks what would otherwise fail later.
func (s *Store) prepare(ctx context.Context, maxSize int64) error {
	for {
		version, err := s.identify(ctx)
		if err != nil {
			return s.explain(err)
		}
		if version > len(s.versions) {
			return fmt.Errorf("the tables in the database are of version %d, but this agent knows only version %d: it needs the release of the agents that have changed them", version, len(s.versions))
		}
		if version == len(s.versions) {
			break
		}
		err = s.migrate(ctx, version)
		switch {
		case s.problem(err) == readOnly:
			return s.explain(err)
		case err != nil && s.problem(err) != duplicate: // another agent does the same
			return fmt.Errorf("create the tables for sessions: %w; somebody with more rights can do it: `rondel session schema %s` prints the statements that create them", err, s.name)
		}
	}
	return s.checkPacket(ctx, maxSize)
}

// identify returns the version of the tables, or 0 if there are none. It sets the id of the
// store if no other agent has.
func (s *Store) identify(ctx context.Context) (version int, err error) {
	var fresh [16]byte
	rand.Read(fresh[:])
	err = s.run(ctx, func(ctx context.Context, conn *sql.Conn) error {
		var id []byte
		for id == nil { // another agent may create the row between the two statements
			// If there is nothing to set, this still finds out whether the server accepts changes.
			if _, err := conn.ExecContext(ctx, s.statement("UPDATE rondel_store SET id = ? WHERE id IS NULL"), fresh[:]); err != nil {
				return err
			}
			if err := conn.QueryRowContext(ctx, "SELECT version, id FROM rondel_store").Scan(&version, &id); err != nil {
				return err
			}
		}
		copy(s.id[:], id)
		return nil
	})
	if errors.Is(err, sql.ErrNoRows) || s.problem(err) == noTable {
		return 0, nil
	}
	return version, err
}

// migrate executes the statements that follow a version.
func (s *Store) migrate(ctx context.Context, version int) error {
	return s.run(ctx, func(ctx context.Context, conn *sql.Conn) error {
		tx, err := conn.BeginTx(ctx, nil) // MySQL commits each statement by itself
		if err != nil {
			return err
		}
		for _, statement := range statements(strings.Join(s.versions[version:], "")) {
			if _, err := tx.ExecContext(ctx, statement); err != nil {
				_ = tx.Rollback()
				return err
			}
		}
		return tx.Commit()
	})
}

func statements(text string) []string {
	return strings.SplitAfter(strings.TrimSpace(text), ";\n")
}

// checkPacket refuses a server that would not accept the largest session.
func (s *Store) checkPacket(ctx context.Context, maxSize int64) error {
	if s.name != "mysql" {
		return nil
	}
	var limit int64
	err := s.run(ctx, func(ctx context.Context, conn *sql.Conn) error {
		return conn.QueryRowContext(ctx, "SELECT @@max_allowed_packet").Scan(&limit)
	})
	if err != nil {
		return unavailable(err)
	}
	if need := maxSize + 64<<10; limit < need { // a session has more than its attributes
		return fmt.Errorf("the database accepts at most %d bytes at once, but a session of session.max_size needs %d: set max_allowed_packet = %d in the server's configuration, or a lower session.max_size", limit, need, need)
	}
	return nil
}

// explain says what to do about an error while connecting.
func (s *Store) explain(err error) error {
	advice := ""
	switch s.problem(err) {
	case noDatabase:
		advice = "there is no such database; create it, or correct its name in the address"
	case noLogin:
		advice = "the database refuses this user; check the user and the password in the address"
	case noRight:
		advice = "this user may not use the tables for sessions; grant it SELECT, INSERT, UPDATE and DELETE on rondel_store and rondel_sessions; `rondel session schema " + s.name + "` prints the statements that create them"
	case readOnly:
		advice = "the database accepts no changes; use the address of the primary, not of a replica"
	case badOption:
		advice = "the database rejects an option of the address; correct or remove it"
	case noTLS:
		advice = "the address requires TLS, but the database does not offer it"
	case badCertificate:
		advice = "the certificate of the database is rejected; check the host name and the CA in the address"
	case pooled:
		return err
	default:
		return unavailable(err)
	}
	// err itself may be ErrUnavailable, for which the agent would wait.
	cause := s.reported(err).error
	if cause == nil {
		cause = errors.New(strings.TrimPrefix(err.Error(), backend.ErrUnavailable.Error()+": "))
	}
	return fmt.Errorf("%s (%w)", advice, cause)
}

var _ backend.Store = (*Store)(nil)
