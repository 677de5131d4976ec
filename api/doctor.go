package api

import (
	"context"
	"net/http"
)

// Diagnosis is the result of `rondel doctor`.
type Diagnosis struct {
	Node     string    `json:"Node"`
	Findings []Finding `json:"Findings"`
}

// Finding is one result of a check.
type Finding struct {
	Check  string `json:"Check"`  // what was checked, such as tcp, clock or disk
	Status string `json:"Status"` // passing, warning or critical
	Text   string `json:"Text"`
	Advice string `json:"Advice,omitempty"` // what to do
}

// Doctor makes all members probe each other, and the agent check its machine. It takes some
// seconds if packets are dropped.
func (a Agent) Doctor(ctx context.Context) (*Diagnosis, error) {
	return fetch[Diagnosis](ctx, a.c, call{method: http.MethodGet, path: "/v1/agent/doctor", slow: true})
}

// Profiles returns the agent's goroutine and heap profiles by name, in the format of pprof.
func (a Agent) Profiles(ctx context.Context) (map[string][]byte, error) {
	var out map[string][]byte
	_, err := a.c.read(ctx, call{method: http.MethodGet, path: "/v1/agent/profiles"}, &out)
	return out, err
}
