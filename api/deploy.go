package api

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
)

// Deployment says where the new version of an instance listens: at Port or at Socket.
type Deployment struct {
	Port    int    `json:"Port,omitempty"`
	Socket  string `json:"Socket,omitempty"`
	Address string `json:"Address,omitempty"` // with Port; default: the instance's
	// Check is a path that has to respond with 200 to 399, in addition to the instance's checks.
	Check string `json:"Check,omitempty"`
}

// DeployResult describes a deployment whose new version is healthy.
type DeployResult struct {
	From     string   `json:"From"` // HOST:PORT or a socket
	To       string   `json:"To"`
	Warnings []string `json:"Warnings,omitempty"`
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
	q := url.Values{"dry": {strconv.FormatBool(dryRun)}}
	return fetch[DeployResult](ctx, a.c, call{method: http.MethodPut, path: path("/v1/agent/service/deploy", id), query: q, body: d, slow: true})
}
