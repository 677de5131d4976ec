package sql

import (
	"cmp"
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/stdlib"
)

// postgresHosts returns a connector for each host of an address.
func postgresHosts(u *url.URL) ([]driver.Connector, error) {
	cfg, err := pgx.ParseConfig(u.String())
	if err != nil {
		if parse, ok := errors.AsType[*pgconn.ParseConfigError](err); ok {
			parse.ConnString = "" // pgx does not guarantee to hide all passwords in it
			err = errors.New(strings.TrimPrefix(parse.Error(), "cannot parse ``: "))
		}
		return nil, err
	}
	cfg.ConnectTimeout = cmp.Or(cfg.ConnectTimeout, connectTimeout)
	if err := applyClientOptions(cfg); err != nil {
		return nil, err
	}
	// pgx lists a host twice if it may connect with and without TLS.
	ways := append([]*pgconn.FallbackConfig{{Host: cfg.Host, Port: cfg.Port, TLSConfig: cfg.TLSConfig}}, cfg.Fallbacks...)
	var hosts []driver.Connector
	for len(ways) > 0 {
		first, n := ways[0], 1
		for n < len(ways) && ways[n].Host == first.Host && ways[n].Port == first.Port {
			n++
		}
		cfg.Host, cfg.Port, cfg.TLSConfig, cfg.Fallbacks = first.Host, first.Port, first.TLSConfig, ways[1:n]
		hosts, ways = append(hosts, postgresPrimary(*cfg)), ways[n:]
	}
	return hosts, nil
}

// postgresPrimary returns a connector that rejects replicas. If the host has several IP
// addresses, it begins with the one that worked last.
func postgresPrimary(cfg pgx.ConnConfig) driver.Connector {
	var good atomic.Value
	good.Store("")
	lookup := cfg.LookupFunc
	cfg.LookupFunc = func(ctx context.Context, host string) ([]string, error) {
		ips, err := lookup(ctx, host)
		if i := slices.Index(ips, good.Load().(string)); i > 0 {
			ips = slices.Concat(ips[i:], ips[:i])
		}
		return ips, err
	}
	cfg.ValidateConnect = func(ctx context.Context, conn *pgconn.PgConn) error {
		err := pgconn.ValidateConnectTargetSessionAttrsReadWrite(ctx, conn)
		if errors.Is(err, pgconn.ErrReadOnlyConnection) {
			return &pgconn.PgError{Severity: "ERROR", Code: "25006", Message: err.Error()}
		}
		if addr, ok := conn.Conn().RemoteAddr().(*net.TCPAddr); ok && err == nil {
			good.Store(addr.IP.String())
		}
		return err
	}
	return stdlib.GetConnector(cfg)
}

// applyClientOptions handles options of libpq and of hosted databases that pgx would send to the
// server as settings. The server rejects the remaining unknown ones by name.
func applyClientOptions(cfg *pgx.ConnConfig) error {
	o := options(cfg.RuntimeParams)
	o["application_name"] = cmp.Or(o["application_name"], o.take("fallback_application_name"), "rondel")
	if mode := o.take("gssencmode"); mode != "" && mode != "disable" && mode != "prefer" {
		return errors.New("gssencmode must be disable or prefer: GSSAPI encryption is not supported, use sslmode")
	}
	if o.take("pgbouncer") == "true" {
		cfg.DefaultQueryExecMode = pgx.QueryExecModeExec
	}
	if o["schema"] == "public" { // Prisma's way to name the default
		o.take("schema")
	}
	// These affect neither security nor where sessions are stored.
	o.take("sslcompression", "gsslib", "gssdelegation", "load_balance_hosts", "pool_timeout", "supa")
	o.take(poolOptions...)

	on, idle, interval, count := 1, 0, 0, 0 // 0 selects Go's default
	for name, to := range map[string]*int{"keepalives": &on, "keepalives_idle": &idle, "keepalives_interval": &interval, "keepalives_count": &count} {
		if text := o.take(name); text != "" {
			n, err := strconv.ParseUint(text, 10, 31)
			if err != nil {
				return fmt.Errorf("%s must be a number, 0 or more", name)
			}
			*to = int(n)
		}
	}
	dialer := net.Dialer{Timeout: cfg.ConnectTimeout, KeepAlive: -1, KeepAliveConfig: net.KeepAliveConfig{
		Enable: on != 0, Idle: time.Duration(idle) * time.Second, Interval: time.Duration(interval) * time.Second, Count: count,
	}}
	cfg.DialFunc = dialer.DialContext
	return nil
}
