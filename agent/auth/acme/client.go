package acme

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/mholt/acmez/v3/acme"
)

const (
	maxRetryAfter = 7 * 24 * time.Hour // the longest of Let's Encrypt's limits
	maxBody       = 1 << 20
)

// throttle sends one host's requests to the CA, and obeys a Retry-After that comes with an
// error. acmez reads that header only while it polls.
type throttle struct {
	next  http.RoundTripper
	until time.Time
	// failed says that the last request got no response, or one that says nothing about it.
	failed bool
}

func (t *throttle) RoundTrip(req *http.Request) (*http.Response, error) {
	t.failed = true
	if time.Now().Before(t.until) {
		return nil, fmt.Errorf("the CA has asked to wait until %s", t.until.UTC().Format(time.RFC3339))
	}
	res, err := t.next.RoundTrip(req)
	if err != nil {
		return nil, err
	}
	t.failed = res.StatusCode == http.StatusTooManyRequests || res.StatusCode >= http.StatusInternalServerError
	if res.StatusCode >= http.StatusBadRequest {
		t.until = time.Now().Add(retryAfter(res.Header.Get("Retry-After")))
	}
	res.Body = http.MaxBytesReader(nil, res.Body, maxBody)
	return res, nil
}

// retryAfter reads seconds or a date. Anything else is no pause.
func retryAfter(text string) time.Duration {
	if seconds, err := strconv.ParseUint(text, 10, 32); err == nil || errors.Is(err, strconv.ErrRange) {
		return min(time.Duration(seconds)*time.Second, maxRetryAfter)
	}
	at, _ := http.ParseTime(text)
	return min(max(time.Until(at), 0), maxRetryAfter)
}

// register returns the account, which the first caller registers or looks up.
func (m *Manager) register(ctx context.Context, client *acme.Client) (acme.Account, error) {
	account := <-m.account
	defer func() { m.account <- account }()
	if account.Location != "" {
		return account, nil
	}
	request := account
	if m.opt.EABKeyID != "" {
		// Some CAs accept a binding only once.
		if found, err := client.GetAccount(ctx, request); err == nil {
			account = found
			return account, nil
		}
		if err := request.SetExternalAccountBinding(ctx, client, acme.EAB{KeyID: m.opt.EABKeyID, MACKey: m.opt.EABKey}); err != nil {
			return account, fmt.Errorf("bind the external account: %w", err)
		}
	}
	created, err := client.NewAccount(ctx, request)
	switch {
	case problem(err).Type == acme.ProblemTypeExternalAccountRequired:
		return account, fmt.Errorf("the CA requires an external account binding; set eab_key_id and eab_key in proxy.acme: %w", err)
	case err != nil:
		return account, fmt.Errorf("register with the CA: %w", err)
	}
	account = created
	return account, nil
}

// problem returns the CA's own description of an error, or the zero value.
func problem(err error) acme.Problem {
	p, _ := errors.AsType[acme.Problem](err)
	return p
}

// isRejected reports whether the CA has said that a request is wrong, so that repeating it is useless.
func isRejected(err error) bool {
	status := problem(err).Status
	return status/100 == 4 && status != http.StatusTooManyRequests
}
