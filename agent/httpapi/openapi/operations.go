package openapi

import "github.com/rondel-project/rondel/api"

// description says what an endpoint does, and which types it has.
type description struct {
	does     string
	request  any
	response any    // nil: {}
	text     string // the type of a response that is no JSON
}

// attributes is the body that changes a session.
type attributes api.SessionChange

type increment struct {
	By int64 `json:"By,omitempty"`
}

type addition struct {
	Value any `json:"Value"`
}

type weight struct {
	Weight int `json:"Weight"`
}

type newSecret struct {
	Secret string `json:"Secret"`
}

type entryWrites struct {
	Entries []api.ConfigWrite `json:"Entries"`
}

const bytes = "application/octet-stream"

// operations describes all endpoints, by method and path.
var operations = map[string]description{
	"GET /v1/agent/self":                            {does: "Show the configuration in effect, the agent's own entry and statistics", response: api.Self{}},
	"GET /v1/agent/members":                         {does: "List all members", response: []api.Member{}},
	"PUT /v1/agent/join/:addr":                      {does: "Join the cluster of another agent"},
	"PUT /v1/agent/leave":                           {does: "Leave the cluster for good"},
	"PUT /v1/agent/force-leave/:node":               {does: "Declare that a failed member has left"},
	"PUT /v1/agent/drain":                           {does: "Move all sessions away from a member, or end that", response: api.DrainResult{}},
	"PUT /v1/agent/reload":                          {does: "Read the configuration again", response: api.ReloadResult{}},
	"GET /v1/agent/config":                          {does: "List the agent's options and where they come from", response: []api.ConfigOption{}},
	"GET /v1/agent/services":                        {does: "List the instances registered here", response: []api.Service{}},
	"PUT /v1/agent/service/register":                {does: "Register an instance", request: api.ServiceRegistration{}, response: api.RegisterResult{}},
	"PUT /v1/agent/service/deregister/:id":          {does: "Remove an instance"},
	"PUT /v1/agent/service/maintenance/:id":         {does: "Start or end maintenance or drain of an instance"},
	"PUT /v1/agent/service/deploy/:id":              {does: "Switch an instance to a new version, if that is healthy", request: api.Deployment{}, response: api.DeployResult{}},
	"GET /v1/agent/service/deployments/:id":         {does: "List the last deployments of an instance", response: []api.PastDeployment{}},
	"GET /v1/agent/service/traffic/:id":             {does: "Show what all members send to an instance", response: api.ServiceTraffic{}},
	"PUT /v1/agent/service/load/:id":                {does: "Set the load that the application reports", request: api.LoadReport{}},
	"PUT /v1/agent/service/weight/:id":              {does: "Change an instance's weight", request: weight{}},
	"PUT /v1/agent/check/pass/:id":                  {does: "Report that an application is healthy"},
	"PUT /v1/agent/check/warn/:id":                  {does: "Report a warning of an application"},
	"PUT /v1/agent/check/fail/:id":                  {does: "Report that an application is not healthy"},
	"GET /v1/agent/monitor":                         {does: "Stream the log", text: "text/plain"},
	"GET /v1/agent/doctor":                          {does: "Probe all pairs of members, and check this machine", response: api.Diagnosis{}},
	"GET /v1/agent/profiles":                        {does: "Return the goroutine and heap profiles, in base64", response: map[string]string{}},
	"GET /v1/agent/metrics":                         {does: "Show the metrics, as JSON or for Prometheus", response: map[string]any{}},
	"GET /v1/health/agent":                          {does: "Say whether the next agent may be restarted, or whether this one serves", response: api.AgentHealth{}},
	"GET /v1/status/leader":                         {does: "Show the leader's address", response: ""},
	"GET /v1/status/peers":                          {does: "List the addresses of all Raft servers", response: []string{}},
	"GET /v1/status/overview":                       {does: "Say in words how the cluster is, and show its last 15 minutes", response: api.Overview{}},
	"GET /v1/ring":                                  {does: "Show the ring", response: api.RingInfo{}},
	"GET /v1/ring/locate/:key":                      {does: "Name the members that hold a session", response: api.RingLocate{}},
	"GET /v1/ring/lineage":                          {does: "Say whether sessions may have been lost between two calls", response: api.RingLineage{}},
	"GET /v1/ring/loss":                             {does: "Say what is lost if members are removed", response: api.Loss{}},
	"PUT /v1/ring/rebalance":                        {does: "Give every member its share of slots", response: api.MoveResult{}},
	"PUT /v1/ring/move":                             {does: "Give slots of one member to another", response: api.MoveResult{}},
	"GET /v1/catalog/services":                      {does: "List all services with their instances", response: []api.CatalogService{}},
	"GET /v1/catalog/service/:name":                 {does: "List the instances of a service", response: []api.CatalogInstance{}},
	"GET /v1/catalog/balance/:name":                 {does: "Say how the clients of a service are spread, and why", response: api.ServiceBalance{}},
	"PUT /v1/catalog/balance/:name":                 {does: "Even out the clients of a service", response: api.ServiceBalance{}},
	"GET /v1/operator/raft/configuration":           {does: "List the members that Raft knows", response: api.RaftConfiguration{}},
	"DELETE /v1/operator/raft/peer":                 {does: "Remove a dead member from Raft"},
	"POST /v1/operator/raft/transfer-leader":        {does: "Give leadership to another member", response: api.LeaderResult{}},
	"POST /v1/operator/raft/recover":                {does: "Continue without voters that are lost for good", response: api.RaftRecovery{}},
	"GET /v1/operator/settings":                     {does: "Show the settings of the whole cluster", response: api.Settings{}},
	"PUT /v1/operator/settings":                     {does: "Change settings of the whole cluster", request: map[string]string{}, response: api.Settings{}},
	"GET /v1/operator/keyring":                      {does: "List the secrets that members accept", response: api.Keyring{}},
	"POST /v1/operator/keyring":                     {does: "Make all members accept one more secret", request: newSecret{}, response: api.Keyring{}},
	"PUT /v1/operator/keyring/:id":                  {does: "Encrypt and sign with another secret", response: api.Keyring{}},
	"DELETE /v1/operator/keyring/:id":               {does: "Make all members refuse a secret", response: api.Keyring{}},
	"GET /v1/operator/tokens":                       {does: "List the tokens of the API", response: []api.Token{}},
	"POST /v1/operator/tokens":                      {does: "Create a token", request: api.TokenCreate{}, response: api.Token{}},
	"DELETE /v1/operator/tokens/:id":                {does: "Revoke a token"},
	"GET /v1/snapshot":                              {does: "Save the state of the ring", text: bytes},
	"PUT /v1/snapshot":                              {does: "Restore settings, configuration, tokens and keys from a file", response: api.Snapshot{}},
	"GET /v1/config":                                {does: "List the configuration that all machines share", response: []api.ConfigEntry{}},
	"PUT /v1/config":                                {does: "Change entries of the shared configuration, all or none", request: entryWrites{}, response: api.ConfigResult{}},
	"GET /v1/config/:kind":                          {does: "List the shared entries of a kind", response: []api.ConfigEntry{}},
	"GET /v1/config/:kind/:name":                    {does: "Show a shared entry", response: api.ConfigEntry{}},
	"PUT /v1/config/:kind/:name":                    {does: "Write a shared entry", request: map[string]any{}, response: api.ConfigResult{}},
	"DELETE /v1/config/:kind/:name":                 {does: "Delete a shared entry", response: api.ConfigResult{}},
	"GET /v1/config/:kind/:name/versions":           {does: "List the last versions of a shared entry", response: []api.ConfigEntry{}},
	"GET /v1/event/stream":                          {does: "Stream changes as server-sent events", text: "text/event-stream"},
	"GET /v1/openapi.json":                          {does: "Describe this API", response: map[string]any{}},
	"POST /v1/sessions":                             {does: "Create a session", request: api.SessionCreate{}, response: api.Session{}},
	"GET /v1/sessions":                              {does: "List ids and sizes of sessions", response: []api.SessionListEntry{}},
	"POST /v1/sessions/import":                      {does: "Create an exported session again", request: api.Session{}, response: api.Mutation{}},
	"GET /v1/sessions/:id":                          {does: "Read a session", response: api.Session{}},
	"POST /v1/sessions/:id":                         {does: "Create a session with an id of the application", request: api.SessionCreate{}, response: api.Session{}},
	"POST /v1/sessions/:id/lock":                    {does: "Hold a session's lock until the connection closes", text: "text/plain"},
	"GET /v1/sessions/:id/explain":                  {does: "Say where a session is, and why its last request went where it went", response: api.SessionExplanation{}},
	"PATCH /v1/sessions/:id":                        {does: "Change some attributes; null removes one", request: attributes{}, response: api.Mutation{}},
	"PUT /v1/sessions/:id":                          {does: "Replace all attributes", request: attributes{}, response: api.Mutation{}},
	"DELETE /v1/sessions/:id":                       {does: "End a session", response: api.Mutation{}},
	"POST /v1/sessions/:id/touch":                   {does: "Restart a session's idle time", response: api.Mutation{}},
	"POST /v1/sessions/:id/rotate":                  {does: "Give a session a new id, at log-in", response: api.Mutation{}},
	"GET /v1/sessions/:id/attributes/:name":         {does: "Read an attribute as bytes", text: bytes},
	"PUT /v1/sessions/:id/attributes/:name":         {does: "Write an attribute as bytes", response: api.Mutation{}},
	"DELETE /v1/sessions/:id/attributes/:name":      {does: "Remove an attribute", response: api.Mutation{}},
	"POST /v1/sessions/:id/attributes/:name/incr":   {does: "Add to a number", request: increment{}, response: api.Mutation{}},
	"POST /v1/sessions/:id/attributes/:name/append": {does: "Append to a list", request: addition{}, response: api.Mutation{}},
}

// IsDescribed reports whether an endpoint has a description.
func IsDescribed(method, path string) bool { return operations[method+" "+path].does != "" }
