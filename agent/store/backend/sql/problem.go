package sql

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"strings"

	"github.com/go-sql-driver/mysql"
)

// problem is what an error means for sessions.
type problem int

const (
	unknown    problem = iota
	duplicate          // the row or table is there already
	contention         // the server undid a statement in favour of another one; it can be repeated
	readOnly           // the server accepts no changes
	full               // the server accepts no more connections
	pooled             // a pooler has mixed up the prepared statements of its clients
	noTable
	noDatabase
	noLogin
	noRight // to use a table
	noTLS
	badCertificate
	badOption
)

func (d *dialect) problem(err error) problem {
	if err == nil {
		return unknown
	}
	const pgbouncer = "08P01" // it has one code for all its errors
	switch r := d.reported(err); {
	case r.code == pgbouncer && strings.Contains(r.Error(), "unsupported startup parameter"):
		return badOption
	case r.code == pgbouncer && strings.Contains(r.Error(), "no more connections allowed"):
		return full
	case r.error != nil:
		return d.problems[r.code]
	case errors.As(err, new(*tls.CertificateVerificationError)), errors.As(err, new(x509.UnknownAuthorityError)), errors.As(err, new(x509.CertificateInvalidError)):
		return badCertificate
	case errors.Is(err, mysql.ErrNoTLS):
		return noTLS
	}
	// pgx has no type for this. It is not the last of a host's errors if plain text was allowed.
	if host, ok := errors.AsType[oneLine](err); ok && strings.HasSuffix(host.Error(), "server refused TLS connection") {
		return noTLS
	}
	return unknown
}
