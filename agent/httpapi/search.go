package httpapi

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rondel-project/rondel/agent/auth/token"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/store/session"
	"github.com/rondel-project/rondel/api"
)

// This file finds sessions by what an operator has pasted.

const (
	maxCookies  = 100 // that are read of a text
	maxIDs      = 4   // that are looked for among them
	maxKeyNames = 8   // that are looked for in each database
	maxFound    = 20  // sessions of a user

	listTime = 4 * time.Second // for the members to list those

	whatToPaste = "paste a session's id, the Cookie header of one of its requests, a whole Redis key, or a user's name"
)

var headerName = regexp.MustCompile(`(?i)^(set-)?cookie:\s*`)

// unquote returns a text without the spaces and quotes around it.
func unquote(text string) string { return strings.Trim(text, " \t\r\n\"'") }

// cookiesIn reads a Cookie header, one cookie, or only a value. A browser sends values that http.ParseCookie refuses.
func cookiesIn(text string) (out []http.Cookie) {
	for pair := range strings.SplitSeq(headerName.ReplaceAllString(unquote(text), ""), ";") {
		name, value, _ := strings.Cut(pair, "=")
		if strings.Trim(value, "= ") == "" { // base64 ends like that
			name, value = "", pair
		}
		if value = unquote(value); value != "" && len(out) < maxCookies {
			out = append(out, http.Cookie{Name: strings.TrimSpace(name), Value: value})
		}
	}
	return out
}

// idIn returns the session's id from the value of a cookie: the proxy's is the id, a dot and a
// tag; that of Express is "s:", the application's own id, a dot and a signature.
func idIn(value string) session.ID {
	if plain, err := url.PathUnescape(value); err == nil {
		value = plain
	}
	id, _, _ := strings.Cut(value, ".")
	if own, ok := strings.CutPrefix(id, "s:"); ok {
		id = "app:" + own
	}
	return session.ID(id)
}

// readPasted returns what may be ids in a text, and its cookies. Only a whole text can be the id of a key, since the
// endpoint then asks for an operator.
func readPasted(text string) (ids []session.ID, cookies []http.Cookie) {
	if session.ID(text).IsKey() {
		return []session.ID{session.IDFromText(text)}, nil
	}
	cookies = cookiesIn(text)
	for _, c := range cookies {
		if id := idIn(c.Value); !id.IsKey() {
			ids = append(ids, id)
		}
	}
	return ids, cookies
}

// candidate is a session that may exist.
type candidate struct {
	id     session.ID
	slot   ring.Slot
	owner  string
	copies []api.SessionCopy

	proxyID session.ID // by which the proxy knows the user of a key
}

// those returns the candidates of which a member reports one of some states.
func those(all []candidate, states ...string) []candidate {
	return slices.DeleteFunc(slices.Clone(all), func(c candidate) bool {
		return !slices.ContainsFunc(c.copies, func(held api.SessionCopy) bool { return slices.Contains(states, held.State) })
	})
}

// search returns the living sessions that a text names, or else one that it may have named. Anybody may look for an id
// that is in the text. All other names could be guessed, so nothing depends on them before the client is an operator.
func (s *Server) search(r *request, text string) ([]candidate, error) {
	ctx := r.Context()
	ids, cookies := readPasted(text)
	all := s.candidates(ids)
	all = s.inspect(ctx, all[:min(len(all), maxIDs)])
	if living := those(all, "owner", "copy"); len(living) > 0 {
		return living, nil
	}
	if refusal, ok := errors.AsType[*api.Error](s.authorize(r, token.Operator)); ok {
		if len(all) > 0 && len(cookies) <= 1 { // otherwise another cookie may name the session
			return all, nil
		}
		refusal.Message = "only an operator may look for an application's cookie, a Redis key or a user's name; " + refusal.Message
		return nil, refusal
	}
	names := s.o.Catalog.KeyNames(ctx, cookies)
	keys := s.inspect(ctx, s.candidates(idsOfKeys(append([]string{text, unquote(text)}, names...))))
	if living := those(keys, "owner", "copy"); len(living) > 0 {
		if len(all) > 0 {
			living[0].proxyID = all[0].id
		}
		return living, nil
	}
	if gone := append(those(keys, "ended"), all...); len(gone) > 0 {
		return gone[:1], nil
	}
	return s.searchUser(ctx, unquote(text))
}

// searchUser returns the sessions of a user.
func (s *Server) searchUser(ctx context.Context, name string) ([]candidate, error) {
	var ids []session.ID
	if name != "" { // which would select all
		listing, cancel := context.WithTimeout(ctx, listTime)
		defer cancel()
		listed, err := s.o.Sessions.List(listing, session.Filter{Principal: name, Limit: maxFound})
		if err != nil {
			return nil, failure(http.StatusServiceUnavailable, api.CodeUnavailable, "no session was found, but some members do not respond; try again: %v", err)
		}
		for _, one := range listed {
			ids = append(ids, one.ID)
		}
	}
	if found := s.inspect(ctx, s.candidates(ids)); len(found) > 0 {
		return found, nil
	}
	return nil, failure(http.StatusNotFound, api.CodeNotFound, "no session was found by this text: %s", whatToPaste)
}

// idsOfKeys returns the ids that some names have in each database, or are themselves.
func idsOfKeys(names []string) (ids []session.ID) {
	var seen []string
	for _, name := range names {
		if len(seen) == maxKeyNames || slices.Contains(seen, name) {
			continue
		}
		seen, ids = append(seen, name), append(ids, session.IDFromText(name))
		for db := range session.Databases {
			ids = append(ids, session.KeyID(db, []byte(name)))
		}
	}
	return ids
}

// candidates returns those of some ids that are valid, each once.
func (s *Server) candidates(ids []session.ID) (out []candidate) {
	for n, id := range ids {
		if slot, err := s.o.Ring.Locate(string(id)); err == nil && !slices.Contains(ids[:n], id) {
			out = append(out, candidate{id: id, slot: slot})
		}
	}
	return out
}

// inspect adds to each candidate what the members hold of it.
func (s *Server) inspect(ctx context.Context, all []candidate) []candidate {
	var asking sync.WaitGroup
	for n := range all {
		asking.Go(func() { all[n].owner, all[n].copies = s.o.Sessions.Copies(ctx, all[n].id) })
	}
	asking.Wait()
	return all
}
