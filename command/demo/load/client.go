package load

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"strings"
	"sync/atomic"
	"time"
)

// errUnsent means that no connection could be made, so the request was not sent.
var errUnsent = errors.New("no connection")

// errFailed means that a request was sent and failed.
var errFailed = errors.New("the request failed")

// refusal is a response with another status than 200.
type refusal struct {
	status int
	text   string
}

func (r *refusal) Error() string {
	line, _, _ := strings.Cut(strings.TrimSpace(r.text), "\n")
	if len(line) > 120 || strings.HasPrefix(line, "<") {
		line = http.StatusText(r.status)
	}
	return fmt.Sprintf("status %d: %s", r.status, line)
}

// reason returns an error without details that differ between requests.
func reason(err error) string {
	var r *refusal
	if errors.As(err, &r) {
		return r.Error()
	}
	return "the connection broke"
}

// client is one browser.
type client struct {
	name    string
	http    *http.Client
	targets []string
	next    int // of targets
	cookies map[string]string
	ledger  *Ledger
	writes  int // sent so far; part of the keys

	last response // of a read or write
}

// response is the shop's response.
type response struct {
	Session  string         `json:"ID"`
	Items    map[string]int `json:"Attributes"`
	Count    int            `json:"Value"` // after one was added
	Owner    string
	Instance string
}

// outcome is the result of one operation.
type outcome struct {
	response
	failed []string // the reason of each failed request
	took   time.Duration
	err    error // nil if the operation succeeded in time
}

// retryPause is the pause before a retry.
const retryPause = 20 * time.Millisecond

// do repeats a request until it succeeds or ctx ends. If it cannot connect, it uses
// the next address, as a browser does with DNS.
func (c *client) do(ctx context.Context, method, path, key string) outcome {
	var out outcome
	start := time.Now()
	defer func() { out.took = time.Since(start) }()
	refused := 0
	for {
		got, err := c.request(ctx, method, path, key)
		out.took = time.Since(start)
		if err == nil {
			out.response = got
			return out
		}
		if ctx.Err() != nil {
			out.err = err
			return out
		}
		c.next++
		if errors.Is(err, errUnsent) {
			if refused++; refused%len(c.targets) != 0 {
				continue
			}
		} else {
			out.failed = append(out.failed, reason(err))
		}
		select {
		case <-ctx.Done():
			out.err = err
			return out
		case <-time.After(retryPause):
		}
	}
}

func (c *client) request(ctx context.Context, method, path, key string) (response, error) {
	var sent atomic.Bool
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{WroteHeaders: func() { sent.Store(true) }})
	req, err := http.NewRequestWithContext(ctx, method, "http://"+c.targets[c.next%len(c.targets)]+path, nil)
	if err != nil {
		return response{}, err
	}
	req.Header.Set("Accept", "application/json")
	if key != "" {
		req.Header.Set("Idempotency-Key", key)
	}
	for name, value := range c.cookies {
		req.AddCookie(&http.Cookie{Name: name, Value: value})
	}
	resp, err := c.http.Do(req)
	if err != nil {
		if sent.Load() {
			return response{}, fmt.Errorf("%w: %w", errFailed, err)
		}
		return response{}, fmt.Errorf("%w: %w", errUnsent, err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, 1<<20))
	c.storeCookies(resp)
	if err != nil {
		return response{}, fmt.Errorf("%w: %w", errFailed, err)
	}
	if resp.StatusCode != http.StatusOK {
		return response{}, &refusal{status: resp.StatusCode, text: string(text)}
	}
	var got response
	if err := json.Unmarshal(text, &got); err != nil {
		return response{}, fmt.Errorf("%w: %w", errFailed, err)
	}
	return got, nil
}

// storeCookies stores the cookies of a response.
func (c *client) storeCookies(resp *http.Response) {
	for _, k := range resp.Cookies() {
		if k.MaxAge < 0 {
			delete(c.cookies, k.Name)
			continue
		}
		c.cookies[k.Name] = k.Value
	}
}

// read reads the cart.
func (c *client) read(ctx context.Context) outcome {
	out := c.do(ctx, http.MethodGet, "/cart.json", "")
	if out.err == nil {
		c.last = out.response
		c.ledger.Session(out.Session)
		c.ledger.Read(out.Items)
	}
	return out
}

// write adds one of an item. Retries have the same key.
func (c *client) write(ctx context.Context, item string) outcome {
	c.writes++
	out := c.do(ctx, http.MethodPost, "/add?item="+item, fmt.Sprintf("%s-%d", c.name, c.writes))
	if out.err != nil {
		c.ledger.Unacknowledged(item)
		return out
	}
	items := c.last.Items
	c.last = out.response
	c.last.Items = items
	c.ledger.Session(out.Session)
	c.ledger.Acked(item, out.Count)
	return out
}
