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

// arrivals are the sessions of a file that the cluster has confirmed, and has to have at the end.
type arrivals struct {
	mu   sync.Mutex // guards byID
	byID map[string]arrival
}

type arrival struct {
	line    int
	expires int64 // in Unix milliseconds
	kept    bool  // the cluster had it already, perhaps with another deadline
}

// add notes a session. created is the agent's response, or nil if the session was kept.
func (a *arrivals) add(line int, session []byte, created *api.Mutation) {
	id, expires := idAndExpiry(session)
	if created != nil {
		id = cmp.Or(created.ID, id) // files of version 1 spell some ids in another way
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if _, twice := a.byID[id]; !twice || created != nil {
		a.byID[id] = arrival{line, expires.UnixMilli(), created == nil}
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

// compare returns the lines of the sessions that the cluster lacks, and counts those that have
// expired. began is the lineage before the import.
func (a *arrivals) compare(ctx context.Context, client *api.Client, retry *retrier, began api.RingLineage) (missing []int, expired int, _ error) {
	if len(a.byID) == 0 {
		return nil, 0, nil
	}
	now, err := listAll(ctx, client, retry, func(s api.SessionListEntry) { delete(a.byID, s.ID) })
	if err != nil {
		return nil, 0, err
	}
	for _, s := range a.byID {
		switch hasExpired := s.expires < time.Now().Add(clockSlack).UnixMilli(); {
		case s.kept && (hasExpired || now == began): // it is counted as kept
		case hasExpired:
			expired++
		default:
			missing = append(missing, s.line)
		}
	}
	slices.Sort(missing)
	return missing, expired, nil
}
