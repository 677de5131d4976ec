package sql

import (
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"
)

const (
	// connectTimeout is how long one attempt to connect may take, if the address has no other.
	connectTimeout = 5 * time.Second

	// connections is the largest number of connections of one agent, if the address has no other.
	// PostgreSQL accepts 100 by default, from all agents and applications together.
	connections = 16

	// maxConnections is the most that an address may ask for.
	maxConnections = 1000
)

// poolOptions set the number of connections, as pgx and Prisma spell it.
var poolOptions = []string{"pool_max_conns", "connection_limit"}

// options are the options of an address that nothing has handled yet.
type options map[string]string

// take removes options, and returns the value of the first.
func (o options) take(names ...string) string {
	value := o[names[0]]
	for _, name := range names {
		delete(o, name)
	}
	return value
}

// CheckAddress returns what is wrong with the address of a database. It does not connect.
func CheckAddress(address string) error {
	_, _, err := parseAddress(address)
	return err
}

// parseAddress returns the dialect and the connector for an address. Its errors never contain a
// password.
func parseAddress(address string) (*dialect, *database, error) {
	scheme, rest, _ := strings.Cut(address, "://")
	d := dialectOf(scheme)
	if d == nil {
		return nil, nil, errors.New("must begin with postgres:// or mysql://")
	}
	u, err := parseURL(address)
	// What is behind a second @ may be a part of the password. So may be what a parser complains of.
	if err != nil || strings.Count(rest, "@") > 1 || u.User == nil && strings.Contains(rest, "@") {
		return nil, nil, fmt.Errorf("must have the form %s://USER:PASSWORD@HOST:PORT/DATABASE; write special characters of the password with %%, as in %%40 for @ and %%2F for /", scheme)
	}
	if u.Path == "" || u.Path == "/" {
		return nil, nil, fmt.Errorf("must end with the name of the database, as in %s://HOST/DATABASE", scheme)
	}
	db := &database{dialect: d, connections: connections}
	for _, name := range poolOptions {
		if text := u.Query().Get(name); text != "" {
			if db.connections, err = strconv.Atoi(text); err != nil || db.connections < 1 || db.connections > maxConnections {
				return nil, nil, fmt.Errorf("%s must be a number from 1 to %d", name, maxConnections)
			}
		}
	}
	db.hosts, err = d.connectors(u)
	return d, db, err
}

// hostList matches an address with several hosts: what is before them, the list, and the rest.
var hostList = regexp.MustCompile(`^(\w+://(?:[^/?#]*@)?)([^/?#@]*,[^/?#@]*)([/?].*)?$`)

// parseURL is url.Parse for addresses that may list hosts, each with or without a port.
func parseURL(address string) (*url.URL, error) {
	parts := hostList.FindStringSubmatch(address)
	if parts == nil {
		return url.Parse(address)
	}
	var u *url.URL
	var err error
	hosts := strings.Split(parts[2], ",")
	for i, host := range hosts {
		if u, err = url.Parse(parts[1] + host + parts[3]); err != nil {
			return nil, err
		}
		hosts[i] = u.Host
	}
	u.Host = strings.Join(hosts, ",")
	return u, nil
}
