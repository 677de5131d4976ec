package api

import (
	"context"
	"encoding/json"
	"math"
	"net/http"
	"strconv"
	"time"
)

// Overview says how the cluster is, what has happened, and how busy its members were.
type Overview struct {
	Summary Summary         `json:"Summary"`
	Events  []TimelineEvent `json:"Events"` // the newest last
	History History         `json:"History"`
}

// Summary is the state of the cluster in two sentences.
type Summary struct {
	Level    string    `json:"Level"` // passing, warning or critical
	Headline string    `json:"Headline"`
	Since    time.Time `json:"Since,omitzero"` // of what the headline says; zero: it is as it should be
	Detail   string    `json:"Detail"`

	Members map[string]string `json:"Members"` // why a member's figures are not as usual, by its name

	// Failed names the members that do not respond, which the list of members may not show yet.
	Failed []string `json:"Failed,omitempty"`

	// Warnings names what else is wrong, and the evictions and rejected Redis commands of the last hour.
	Warnings []string `json:"Warnings,omitempty"`
	// WarningsSince has the time at which this agent first saw each of them.
	WarningsSince []time.Time `json:"WarningsSince,omitempty"`

	// Sessions is their number in the cluster, and nil while a member's part is not known.
	Sessions *int `json:"Sessions,omitempty"`
}

// TimelineEvent is something that has happened in the cluster, in words.
type TimelineEvent struct {
	ID    uint64    `json:"ID"` // rises; an event that goes on is sent again with its ID
	Time  time.Time `json:"Time"`
	Kind  string    `json:"Kind"`  // member, ring, service, config or copies
	Level string    `json:"Level"` // passing, warning or critical
	Text  string    `json:"Text"`
}

// History has figures of the last minutes: of each member, a value for each step. All lists
// are equally long, and their last value is that of End.
type History struct {
	End     time.Time                `json:"End"`
	Step    Duration                 `json:"Step"`
	Members map[string]MemberHistory `json:"Members"`
}

// MemberHistory is the history of one member.
type MemberHistory struct {
	Requests Points `json:"Requests"` // per second
	Errors   Points `json:"Errors"`   // per second
	Time     Points `json:"Time"`     // mean response time in seconds
	CPU      Points `json:"CPU"`      // share of all cores, 0 to 1
	Sessions Points `json:"Sessions"`
}

// Points are values at equal distances; NaN, in JSON null, where there was none.
type Points []float32

// MarshalJSON writes four digits of each value.
func (p Points) MarshalJSON() ([]byte, error) {
	out := []byte{'['}
	for i, v := range p {
		if i > 0 {
			out = append(out, ',')
		}
		if math.IsNaN(float64(v)) {
			out = append(out, "null"...)
		} else if v == float32(int64(v)) {
			out = strconv.AppendInt(out, int64(v), 10)
		} else {
			out = strconv.AppendFloat(out, float64(v), 'g', 4, 32)
		}
	}
	return append(out, ']'), nil
}

// UnmarshalJSON is the inverse of MarshalJSON.
func (p *Points) UnmarshalJSON(b []byte) error {
	var values []*float32
	if err := json.Unmarshal(b, &values); err != nil {
		return err
	}
	*p = make(Points, len(values))
	for i, v := range values {
		if v == nil {
			(*p)[i] = float32(math.NaN())
		} else {
			(*p)[i] = *v
		}
	}
	return nil
}

// Overview returns how the cluster is, and its last minutes.
func (s Status) Overview(ctx context.Context) (*Overview, error) {
	return fetch[Overview](ctx, s.c, call{method: http.MethodGet, path: "/v1/status/overview"})
}
