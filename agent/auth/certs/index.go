package certs

import (
	"crypto/tls"
	"errors"
	"slices"
	"strings"
	"time"
)

// index finds the certificate for a client. It never changes.
type index struct {
	byName map[string][]*entry // "shop.example.com" and "*.example.com"
	all    []*entry            // the first one is the default
}

var errNone = errors.New("there is no certificate yet")

func newIndex(all []*entry) *index {
	x := &index{byName: map[string][]*entry{}, all: all}
	for _, e := range all {
		for _, name := range e.names {
			x.byName[name] = append(x.byName[name], e)
		}
	}
	return x
}

// find returns the certificate for a client: one with exactly this name, else a wildcard
// certificate, else the default. One outside its dates comes last. Of several that fit, it
// returns the first that the client supports.
func (x *index) find(hello *tls.ClientHelloInfo, now time.Time) (*tls.Certificate, error) {
	if len(x.all) == 0 {
		return nil, errNone
	}
	isValid := func(e *entry) bool { return isBetween(now, e.cert.Leaf.NotBefore, e.cert.Leaf.NotAfter) }
	name := strings.ToLower(strings.TrimSuffix(hello.ServerName, "."))
	fitting := slices.Concat(x.byName[name], x.byName[wildcardFor(name)])
	switch len(fitting) {
	case 0:
		return x.all[max(slices.IndexFunc(x.all, isValid), 0)].cert, nil
	case 1:
		return fitting[0].cert, nil
	}
	for _, valid := range []bool{true, false} {
		for _, e := range fitting {
			if isValid(e) == valid && hello.SupportsCertificate(e.cert) == nil {
				return e.cert, nil
			}
		}
	}
	return fitting[max(slices.IndexFunc(fitting, isValid), 0)].cert, nil
}

// wildcardFor returns the wildcard that fits a name, or "".
func wildcardFor(name string) string {
	if _, above, ok := strings.Cut(name, "."); ok {
		return "*." + above
	}
	return ""
}

func isBetween(now, from, until time.Time) bool { return !now.Before(from) && !now.After(until) }
