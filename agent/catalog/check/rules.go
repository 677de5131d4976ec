package check

import (
	"errors"
	"net"
	"net/url"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/rondel-project/rondel/agent/internal/endpoint"
	"github.com/rondel-project/rondel/agent/internal/option"
	"github.com/rondel-project/rondel/api"
)

// The default timeouts. An HTTP probe waits in the application's queue behind its users' requests, so a late
// response says that it is busy, not that it is dead.
const (
	defaultTimeout     = api.Duration(time.Second)
	defaultHTTPTimeout = api.Duration(10 * time.Second)
)

// Normalize sets the default timeout and reports every rule that the check breaks. Other
// defaults must be set. Path is the place of the check in the configuration, such as
// check[1].
func Normalize(c api.ServiceCheck, path string, report option.Report) api.ServiceCheck {
	kinds := 0
	for _, set := range []bool{c.HTTP != "", c.TCP != "", c.TTL != 0} {
		if set {
			kinds++
		}
	}
	if kinds != 1 {
		report(path, nil, "needs exactly one of http, tcp and ttl")
	}
	switch {
	case c.Timeout != 0:
	case c.HTTP != "":
		c.Timeout = defaultHTTPTimeout
	default:
		c.Timeout = min(defaultTimeout, c.Interval/2)
	}
	option.Check(reflect.ValueOf(c), path, report)
	if c.TTL > 0 && kinds == 1 {
		return api.ServiceCheck{TTL: c.TTL} // the other options have no meaning
	}
	if _, err := requestURL(c.HTTP, "instance"); c.HTTP != "" && err != nil {
		report(path+".http", c.HTTP, err.Error())
	}
	if _, _, err := splitPort(c.TCP); c.TCP != "" && !endpoint.IsSocket(c.TCP) && err != nil {
		report(path+".tcp", c.TCP, err.Error())
	}
	if c.Method == "" || strings.ContainsFunc(c.Method, func(r rune) bool { return (r < 'A' || r > 'Z') && r != '-' }) {
		report(path+".method", c.Method, `must be a method, as in "HEAD"`)
	}
	if strings.ContainsFunc(c.Host, func(r rune) bool { return r <= ' ' || r == '/' || r > '~' }) {
		report(path+".host", c.Host, `must be the value of a Host header, as in "shop.example.com"`)
	}
	for name, text := range map[string]string{".healthy": c.Healthy, ".warning": c.Warning} {
		if !areStatuses(text) {
			report(path+name, text, `must be statuses and ranges, as in "200-299,401"`)
		}
	}
	return c
}

// requestURL returns the URL that a check requests; a path is relative to the base.
func requestURL(text, base string) (*url.URL, error) {
	if strings.HasPrefix(text, "/") {
		text = "http://" + base + text
	}
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
		return nil, errors.New(`must be a path of the instance, as in "/health", or a URL`)
	}
	return u, nil
}

// splitPort reads HOST:PORT, :PORT or PORT.
func splitPort(text string) (host, port string, err error) {
	if !strings.Contains(text, ":") {
		text = ":" + text
	}
	host, port, err = net.SplitHostPort(text)
	if n, perr := strconv.ParseUint(port, 10, 16); err != nil || perr != nil || n == 0 {
		return "", "", errors.New(`must be ":PORT" or "HOST:PORT"`)
	}
	return host, port, nil
}

// areStatuses reports whether text is a list of statuses and ranges.
func areStatuses(text string) bool {
	for one := range strings.SplitSeq(text, ",") {
		if _, _, ok := statusRange(one); !ok {
			return false
		}
	}
	return true
}

// hasStatus reports whether a valid list contains a status.
func hasStatus(text string, status int) bool {
	for one := range strings.SplitSeq(text, ",") {
		if low, high, ok := statusRange(one); ok && status >= low && status <= high {
			return true
		}
	}
	return false
}

func statusRange(text string) (low, high int, ok bool) {
	from, to, ranged := strings.Cut(strings.TrimSpace(text), "-")
	if !ranged {
		to = from
	}
	low, err := strconv.Atoi(from)
	if err != nil || len(from) != 3 || low < 100 {
		return 0, 0, false
	}
	high, err = strconv.Atoi(to)
	return low, high, err == nil && len(to) == 3 && low <= high && high <= 599
}
