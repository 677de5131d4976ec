package check

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/api"
)

// Moved returns a check of the instance from as it applies to the instance to, which listens
// elsewhere. A check of another address stays as it is, and follows is false. Machine is the
// address of the instance's machine.
func Moved(c api.ServiceCheck, from, to api.ServiceRegistration, machine string) (moved api.ServiceCheck, follows bool) {
	isInstance := func(host, port string) bool {
		return port == strconv.Itoa(from.Port) && slices.Contains([]string{"", from.Address, machine, "localhost", "127.0.0.1", "::1"}, host)
	}
	address := func(host string) string {
		if host != "" && to.Address != from.Address {
			host = cmp.Or(to.Address, host)
		}
		return net.JoinHostPort(host, strconv.Itoa(to.Port))
	}
	if host, port, _ := splitPort(c.TCP); c.TCP != "" && (c.TCP == from.Socket || isInstance(host, port)) {
		c.TCP = cmp.Or(to.Socket, address(host))
		return c, true
	}
	u, err := url.Parse(c.HTTP)
	if err != nil || !u.IsAbs() || !isInstance(u.Hostname(), portOf(u)) {
		return c, strings.HasPrefix(c.HTTP, "/")
	}
	if to.Socket != "" {
		c.HTTP, c.Scheme, c.Host = u.RequestURI(), u.Scheme, cmp.Or(c.Host, u.Host)
		return c, true
	}
	u.Host = address(u.Hostname())
	c.HTTP = u.String()
	return c, true
}

func portOf(u *url.URL) string {
	return cmp.Or(u.Port(), map[string]string{"http": "80", "https": "443"}[u.Scheme])
}

// Prove is Try for a caller that needs a result: the end of ctx is a failure.
func Prove(ctx context.Context, at Target, c api.ServiceCheck) error {
	return errors.Join(Try(ctx, at, c), ctx.Err())
}
