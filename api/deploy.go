package api

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// Deployment says where the new version of an instance listens: at Port or at Socket.
type Deployment struct {
	Port    int    `json:"Port,omitempty"`
	Socket  string `json:"Socket,omitempty"`
	Address string `json:"Address,omitempty"` // with Port; default: the instance's
	// Check is a path that has to respond with 200 to 399, in addition to the instance's checks.
	Check string `json:"Check,omitempty"`
	// Rollback takes the place of Port and Socket: the instance returns to where it was before its last deployment.
	Rollback bool `json:"Rollback,omitempty"`
}

// PastDeployment is a switch of an instance.
type PastDeployment struct {
	Time       time.Time `json:"Time"`
	From       string    `json:"From"` // HOST:PORT or a socket
	To         string    `json:"To"`
	RolledBack bool      `json:"RolledBack,omitempty"`
}

// ResponseCounts are an instance's requests by how they have ended.
type ResponseCounts struct {
	Requests uint64 `json:"Requests"`
	Failed   uint64 `json:"Failed"`   // with a status from 500, or without a response
	Rejected uint64 `json:"Rejected"` // with a status from 400 to 499
}

// Responses are what users have got from the version of an instance that gets their requests now.
type Responses struct {
	Total  ResponseCounts `json:"Total"`
	Recent ResponseCounts `json:"Recent"` // in the last 20 s
	// Host and HTTPS are those of a request that has succeeded, if there was one.
	Host  string `json:"Host,omitempty"`
	HTTPS bool   `json:"HTTPS,omitempty"`
}

// DeployResult describes a deployment whose new version is healthy.
type DeployResult struct {
	From     string   `json:"From"` // HOST:PORT or a socket
	To       string   `json:"To"`
	Warnings []string `json:"Warnings,omitempty"`
	// Rise is for how long the instance's checks want a new version to be healthy before it gets users.
	Rise Duration `json:"Rise,omitempty"`
}

// ReplacedTraffic is what the proxies still send to the old version of an instance.
type ReplacedTraffic struct {
	InFlight int      `json:"InFlight"` // requests, streams and tunnels now
	Members  []string `json:"Members"`  // members that have requests there, may send more, or cannot tell
}

// Deploy checks the new version of an instance once and, without dryRun, switches the instance to it.
// If a check fails, nothing changes and the error has the code [CodeUnavailable].
// [ServiceTraffic.Replaced] shows when the old version can be stopped.
func (a Agent) Deploy(ctx context.Context, id string, d Deployment, dryRun bool) (*DeployResult, error) {
	return a.DeployAt(ctx, "", id, d, dryRun)
}

// DeployAt is Deploy for an instance of a member; "" is the agent itself. Another member needs the role operator.
func (a Agent) DeployAt(ctx context.Context, node, id string, d Deployment, dryRun bool) (*DeployResult, error) {
	q := atNode(node)
	q.Set("dry", strconv.FormatBool(dryRun))
	return fetch[DeployResult](ctx, a.c, call{method: http.MethodPut, path: path("/v1/agent/service/deploy", id), query: q, body: d, slow: true})
}

// Deployments returns the last deployments of an instance of a member, the oldest first; "" is the agent itself.
func (a Agent) Deployments(ctx context.Context, node, id string) ([]PastDeployment, error) {
	list, err := fetch[[]PastDeployment](ctx, a.c, call{method: http.MethodGet, path: path("/v1/agent/service/deployments", id), query: atNode(node)})
	if err != nil {
		return nil, err
	}
	return *list, nil
}

// ServiceTrafficAt is ServiceTraffic for an instance of a member; "" is the agent itself.
func (a Agent) ServiceTrafficAt(ctx context.Context, node, id string) (*ServiceTraffic, error) {
	return fetch[ServiceTraffic](ctx, a.c, call{method: http.MethodGet, path: path("/v1/agent/service/traffic", id), query: atNode(node)})
}

func atNode(node string) url.Values {
	if node == "" {
		return url.Values{}
	}
	return url.Values{"node": {node}}
}
