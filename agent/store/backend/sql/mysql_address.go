package sql

import (
	"cmp"
	"database/sql/driver"
	"errors"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"strings"

	"github.com/go-sql-driver/mysql"
)

var variableName = regexp.MustCompile(`^[\w.]+$`)

// mysqlHosts returns the connector for an address. It accepts the options of the Go driver, and
// those of MySQL's own clients for sockets and TLS.
func mysqlHosts(u *url.URL) ([]driver.Connector, error) {
	if strings.Contains(u.Host, ",") {
		return nil, errors.New("must name one host: only PostgreSQL addresses can list several")
	}
	o, err := mysqlOptions(u.RawQuery)
	if err != nil {
		return nil, err
	}
	socket, host := o.take("socket"), cmp.Or(u.Hostname(), "127.0.0.1")
	user, password := o.take("user"), o.take("password") // the driver would send them as variables, and errors would contain them
	secure, optional, err := mysqlTLS(o, host, socket != "")
	if err != nil {
		return nil, err
	}
	cfg, err := mysqlConfig(o)
	if err != nil {
		return nil, err
	}
	inFront, _ := u.User.Password()
	cfg.User, cfg.Passwd, cfg.DBName = cmp.Or(u.User.Username(), user), cmp.Or(inFront, password), strings.TrimPrefix(u.Path, "/")
	cfg.Addr = net.JoinHostPort(host, cmp.Or(u.Port(), "3306"))
	if socket != "" {
		cfg.Net, cfg.Addr = "unix", socket
	}
	cfg.TLS, cfg.AllowFallbackToPlaintext = secure, optional || cfg.AllowFallbackToPlaintext
	connector, err := mysql.NewConnector(cfg)
	return []driver.Connector{preparing{connector, cfg}}, err
}

// mysqlOptions decodes the options of an address. It skips malformed ones, as net/url does,
// unless that could turn off TLS.
func mysqlOptions(query string) (options, error) {
	o := options{}
	for pair := range strings.SplitSeq(query, "&") {
		values, err := url.ParseQuery(pair)
		if err != nil && (strings.Contains(pair, "ssl") || strings.Contains(pair, "tls")) {
			return nil, errors.New("a TLS option is malformed: separate options with &, and write %3B for ; and %25 for %")
		}
		for name := range values {
			o[name] = values.Get(name)
		}
	}
	return o, nil
}

// mysqlConfig gives the options to the driver, which sends those that it does not know to the
// server as variables.
func mysqlConfig(o options) (*mysql.Config, error) {
	o.take("reconnect", "pool_timeout") // hosted databases add these for other clients
	o.take(poolOptions...)
	values := url.Values{"innodb_lock_wait_timeout": {"1"}} // a second: other changes wait meanwhile
	for name, value := range o {
		if !variableName.MatchString(name) || name == "strict" { // the driver panics on strict
			return nil, fmt.Errorf("the option %q is not supported", name)
		}
		values.Set(name, value)
	}
	// The statements rely on these, whatever the server's defaults are.
	values.Set("autocommit", "1")
	values.Set("sql_mode", "'STRICT_ALL_TABLES'")
	values.Del("charset")
	values.Set("collation", "binary") // else the server decodes all data as text, to compare it
	// The driver has a form of its own, which needs no user and no host.
	cfg, err := mysql.ParseDSN("/?" + values.Encode())
	if err != nil {
		return nil, fmt.Errorf("an option behind the ? is wrong: %w", err)
	}
	cfg.Timeout = cmp.Or(cfg.Timeout, connectTimeout)
	cfg.InterpolateParams = true // one message instead of three
	cfg.MultiStatements = true   // to commit changes together
	cfg.MaxAllowedPacket = 0     // that of the server
	cfg.Logger = &mysql.NopLogger{}
	return cfg, nil
}
