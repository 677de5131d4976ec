package acme

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/mholt/acmez/v3"
	"github.com/mholt/acmez/v3/acme"
)

// maxOrderAge is how long an unfinished order is resumed.
const maxOrderAge = 24 * time.Hour

var errProcessing = errors.New("the CA is still issuing the certificate")

// order is an order whose challenges are done. It outlives failures, because the CA counts its
// certificate whether or not the agent fetches it.
type order struct {
	acme.Order
	key   *ecdsa.PrivateKey
	began time.Time
}

// obtain orders a certificate in place of old, which may be nil, or resumes the unfinished order.
func (h *host) obtain(ctx context.Context, old *bundle) (*bundle, error) {
	h.m.orders <- struct{}{}
	defer func() { <-h.m.orders }()
	ctx, cancel := context.WithTimeout(ctx, orderTimeout)
	defer cancel()
	account, err := h.m.register(ctx, h.client)
	if h.noAccount = err != nil; h.noAccount {
		return nil, err
	}
	if h.order == nil || time.Since(h.order.began) > maxOrderAge {
		if h.order, err = h.place(ctx, account, old); err != nil {
			return nil, err
		}
	}
	b, err := h.finish(ctx, account, h.order)
	issued := h.order.Status == acme.StatusProcessing || h.order.Status == acme.StatusValid
	if isRejected(err) && !issued || h.order.Status == acme.StatusInvalid {
		h.order = nil
	}
	return b, err
}

// place creates an order and completes its challenges.
func (h *host) place(ctx context.Context, account acme.Account, old *bundle) (*order, error) {
	request := acme.Order{Identifiers: []acme.Identifier{{Type: "dns", Value: h.name}}}
	if dir, err := h.client.GetDirectory(ctx); err == nil && dir.RenewalInfo != "" && old != nil {
		request.Replaces, _ = acme.ARIUniqueIdentifier(old.cert.Leaf) // it only exempts from rate limits
	}
	placed, err := h.client.NewOrder(ctx, account, request)
	if request.Replaces != "" && problem(err).Status != 0 && problem(err).Type != acme.ProblemTypeRateLimited {
		request.Replaces = "" // the old one may be of another agent's account
		placed, err = h.client.NewOrder(ctx, account, request)
	}
	if err != nil {
		return nil, fmt.Errorf("order a certificate: %w", err)
	}
	for _, url := range placed.Authorizations {
		if err := h.authorize(ctx, account, url); err != nil {
			return nil, err
		}
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	return &order{placed, key, time.Now()}, nil
}

// authorize completes a challenge: of another type after each failure, if its port is open.
func (h *host) authorize(ctx context.Context, account acme.Account, url string) error {
	z, err := h.client.GetAuthorization(ctx, account, url)
	if err != nil {
		return fmt.Errorf("read the CA's challenges: %w", err)
	}
	if z.Status == acme.StatusValid {
		return nil // from an earlier order
	}
	var possible []acme.Challenge
	for _, kind := range h.m.kinds() {
		if i := slices.IndexFunc(z.Challenges, func(c acme.Challenge) bool { return c.Type == string(kind) }); i >= 0 {
			possible = append(possible, z.Challenges[i])
		}
	}
	if len(possible) == 0 {
		return errors.New("the CA accepts no kind of challenge that is possible with the open ports")
	}
	challenge := possible[h.failures%len(possible)]
	remove, err := h.m.publish(ctx, challenge, h.name)
	if err != nil {
		return err
	}
	defer remove()
	if _, err := h.client.InitiateChallenge(ctx, account, challenge); err != nil {
		return fmt.Errorf("start the challenge %s: %w", challenge.Type, err)
	}
	if z, err = h.client.PollAuthorization(ctx, account, z); z.Status == acme.StatusInvalid {
		return fmt.Errorf("the CA must reach this name at port 80 (HTTP-01) or 443 (TLS-ALPN-01) of an agent; %s: %w", challenge.Type, err)
	}
	return err
}

// finish has the CA issue the order's certificate, unless it has begun to, and fetches it.
func (h *host) finish(ctx context.Context, account acme.Account, o *order) (*bundle, error) {
	csr, err := acmez.NewCSR(o.key, []string{h.name})
	if err != nil {
		return nil, err
	}
	if o.Order, err = h.client.GetOrder(ctx, account, o.Order); err == nil && o.Status == acme.StatusReady {
		o.Order, err = h.client.FinalizeOrder(ctx, account, o.Order, csr.Raw)
	}
	switch waiting := o.Status == acme.StatusProcessing || o.Status == acme.StatusPending; {
	case waiting && (err == nil || ctx.Err() != nil):
		return nil, errProcessing
	case o.Status == acme.StatusInvalid: // acmez's error would wrap a nil pointer if the CA gives no reason
		return nil, fmt.Errorf("the CA has rejected the order: %v", o.Error)
	case err != nil:
		return nil, fmt.Errorf("finalize the order: %w", err)
	}
	chains, err := h.client.GetCertificateChain(ctx, account, o.Certificate)
	if err != nil {
		return nil, fmt.Errorf("fetch the certificate: %w", err)
	}
	key, err := encodeKey(o.key)
	if err != nil {
		return nil, err
	}
	b, err := parseBundle(slices.Concat(chains[0].ChainPEM, []byte("\n"), key), h.name)
	if err != nil {
		return nil, err
	}
	return b.issuedBy(h.m.ca), nil
}
