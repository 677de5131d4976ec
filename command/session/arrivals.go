package session

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/rondel-project/rondel/api"
)

// clockSlack is by how much an agent's clock may be ahead of this machine's.
const clockSlack = 2 * time.Second

// arrivals are the sessions of a file that the cluster has accepted or knew already.
type arrivals struct {
	mu   sync.Mutex // guards byID
	byID map[string]arrival
}

type arrival struct {
	line    int
	expires int64 // in Unix milliseconds
	ended   bool  // the cluster knew it as ended, perhaps because the import has made it evict the session
}

// add notes a session. created is the agent's response, or nil if the session was kept or has ended.
func (a *arrivals) add(line int, session []byte, created *api.Mutation, ended bool) {
	id, expires := idAndExpiry(session)
	if created != nil {
		id = cmp.Or(created.ID, id) // files of version 1 spell some ids in another way
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if _, twice := a.byID[id]; !twice || created != nil {
		a.byID[id] = arrival{line: line, expires: expires.UnixMilli(), ended: ended}
	}
}

// idAndExpiry reads a session that an agent has accepted. It stops before the attributes, which may be
// large, and nest deeper than encoding/json reads.
func idAndExpiry(session []byte) (id string, expires time.Time) {
	d := json.NewDecoder(bytes.NewReader(session))
	_, err := d.Token()
	for err == nil && d.More() && (id == "" || expires.IsZero()) {
		var name json.Token
		switch name, err = d.Token(); {
		case err != nil:
		case name == "ID":
			err = d.Decode(&id)
		case name == "Expires":
			err = d.Decode(&expires)
		default:
			err = d.Decode(new(json.RawMessage))
		}
	}
	return id, expires
}

// absences are the sessions of a file that the cluster lacks at the end.
type absences struct {
	lines   []int // of those that have not expired
	lost    bool  // the cluster may have dropped those; otherwise somebody has deleted them
	expired int
}

// compare lists the cluster's sessions. began is the lineage before the import.
func (a *arrivals) compare(ctx context.Context, client *api.Client, retry *retrier, began api.RingLineage) (gone absences, _ error) {
	if len(a.byID) == 0 {
		return gone, nil
	}
	now, err := listAll(ctx, client, retry, func(s api.SessionListEntry) { delete(a.byID, s.ID) })
	if err != nil {
		return gone, err
	}
	for _, s := range a.byID {
		switch hasExpired := s.expires < time.Now().Add(clockSlack).UnixMilli(); {
		case s.ended && (hasExpired || now == began): // it is counted as ended
		case hasExpired:
			gone.expired++
		default:
			gone.lines = append(gone.lines, s.line)
		}
	}
	slices.Sort(gone.lines)
	gone.lost = len(gone.lines) > 0 && (now != began || now.Drops == "")
	return gone, nil
}
