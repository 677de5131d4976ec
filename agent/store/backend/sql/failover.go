package sql

import (
	"cmp"
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"time"
)

// silence is how long a host may take before it is suspected to have failed. It leaves a request
// enough time for another host.
const silence = time.Second

// database connects to the primary among the hosts of an address.
type database struct {
	*dialect
	hosts       []driver.Connector
	connections int          // The pool opens at most so many.
	good        atomic.Int32 // The host with this index accepted the last connection.
	connected   atomic.Bool  // Some host has accepted a connection.
}

// Driver implements driver.Connector.
func (d *database) Driver() driver.Driver { return d.hosts[0].Driver() }

// Connect implements driver.Connector. It begins with the host that worked last, and adds the
// next one whenever a host fails or is silent. The first connection wins.
func (d *database) Connect(ctx context.Context) (driver.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type result struct {
		host int
		conn driver.Conn
		err  error
	}
	results := make(chan result)
	try := func(host int) {
		conn, err := d.hosts[host].Connect(ctx)
		select {
		case results <- result{host, conn, err}:
		case <-ctx.Done():
			if err == nil {
				_ = conn.Close() // it was never used
			}
		}
	}
	first := int(d.good.Load())
	var errs []error
	for i := 0; len(errs) < len(d.hosts); i++ {
		if i < len(d.hosts) {
			go try((first + i) % len(d.hosts))
		}
		select {
		case r := <-results:
			if r.err == nil {
				d.good.Store(int32(r.host))
				d.connected.Store(true)
				return r.conn, nil
			}
			errs = append(errs, d.shorten(r.err))
			if r.host == first && d.connected.Load() && d.problem(r.err) == full {
				return nil, d.summarize(errs) // the primary is there, so no other host is worth waiting for
			}
		case <-time.After(silence):
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return nil, d.summarize(errs)
}

// shorten puts the error of one host on one line. PostgreSQL's driver has a line for each IP
// address, with and without TLS.
func (d *database) shorten(err error) error {
	dial, ok := errors.AsType[*net.OpError](err)
	if p := d.problem(err); ok && (p == unknown || p == readOnly) {
		return dial
	}
	return oneLine{err}
}

// summarize names the errors of all hosts, and wraps that of the host that is most likely to
// accept a connection later. So an agent waits for the primary although a replica rejects it.
func (d *database) summarize(errs []error) error {
	rank := map[problem]int{full: -2, unknown: -1, readOnly: 1}
	slices.SortStableFunc(errs, func(a, b error) int { return cmp.Compare(rank[d.problem(a)], rank[d.problem(b)]) })
	err := errs[0]
	for _, other := range errs[1:] {
		err = fmt.Errorf("%w; %s", err, other.Error())
	}
	return err
}
