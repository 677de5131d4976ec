package httpapi

import (
	"context"
	"net/http"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/internal/fault"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/status/verdict"
	"github.com/rondel-project/rondel/agent/store/session"
	"github.com/rondel-project/rondel/api"
)

// Errors of these kinds are answered with the status that fits them. An *api.Error is
// answered as it is; any other error is internal, 500.
var (
	ErrInvalid     = fault.ErrInvalid
	ErrNotFound    = fault.ErrNotFound
	ErrConflict    = fault.ErrConflict
	ErrUnavailable = fault.ErrUnavailable
)

// All interfaces are called by many goroutines at once.

// Sessions is the session engine.
type Sessions interface {
	// Start begins one operation, whichever member owns the session, and verifies
	// its id. It passes the response to w, once: before it returns or later, in any
	// goroutine, and always within the engine's time limit. The response to a Create
	// has a Record, as that to a Get; the names of owner and replicas are always set.
	// What is sent to other agents may wait until Flush.
	Start(req *session.Request, w session.Waiter)
	Flush()
	// WallTime returns the cluster's time, for the dates of sessions.
	WallTime() time.Time
	// Mint returns an id for a new session in a slot that this agent selects.
	// It wraps ErrUnavailable while there is no table.
	Mint() (session.ID, error)
	// MintBeside returns an id in the slot of another. It returns
	// session.ErrForeignID for an id that the cluster did not issue.
	MintBeside(id session.ID) (session.ID, error)
	// Keys returns the cluster's keys. They are empty while there is no table.
	Keys() *session.Keyring
	// Copies returns the owner of a session, and what each member holds that should have a copy.
	Copies(ctx context.Context, id session.ID) (owner string, copies []api.SessionCopy)
	// Drops asks all members for a text that changes whenever one may have flushed or evicted a session.
	Drops(ctx context.Context) string
	// List returns the sessions after o.After, sorted by id, at most o.Limit.
	List(ctx context.Context, o session.Filter) ([]session.Summary, error)
}

// Watcher reports changes. The channel is closed when the index exceeds the one
// returned with it; the index never decreases.
type Watcher interface {
	Watch() (index uint64, changed <-chan struct{})
}

// Members is the list of members and what changes it.
type Members interface {
	Watcher
	// Members returns all members known, in any order. It does not block.
	Members() []api.Member
	// Join blocks until the cluster at addr has responded.
	Join(ctx context.Context, addr string) error
	// ForceLeave marks a failed member as left. ErrNotFound: no such member;
	// ErrConflict: it is alive.
	ForceLeave(ctx context.Context, name string, prune bool) error
}

// Ring is the table as this agent knows it. Its index is the epoch.
type Ring interface {
	Watcher
	// Table returns the present table, never nil, to be read only.
	Table() *ring.Table
	// IsCurrent reports whether the table names this run of the agent. Until then, tables are from before its start.
	IsCurrent() bool
	// Leader returns the leader's name, "" when there is none.
	Leader() string
	// Missing returns the members whose copies of sessions are missing, sorted by name.
	Missing() []api.MissingCopies
	// CountSessions adds up what the members report. It is complete if their reports cover each slot once, which they
	// do not for a moment after slots have moved.
	CountSessions() (sessions int, isComplete bool)
	// Loss returns what the removal of failed members can destroy.
	Loss(ctx context.Context, nodes []string) (api.Loss, error)
	// LossByLeaving returns what a leave of this agent can destroy.
	LossByLeaving(ctx context.Context, force bool) api.Loss
	// Locate returns the slot of a session. ErrInvalid: it is no session id.
	Locate(id string) (ring.Slot, error)
}

// Moves are the operators' commands that move sessions. They return when the cluster has
// agreed, before sessions have moved. ErrNotFound: no such member; ErrConflict: the state
// of the cluster does not allow it.
type Moves interface {
	// Drain has a member hand over its sessions and accept no new ones, or ends that;
	// an empty name means this agent.
	Drain(ctx context.Context, node string, enable bool) (api.DrainResult, error)
	// Rebalance gives every member its share of slots.
	Rebalance(ctx context.Context) (api.MoveResult, error)
	// Move gives slots of one member to another.
	Move(ctx context.Context, slots int, from, to string) (api.MoveResult, error)
}

// Settings are the options that are the same in the whole cluster.
type Settings interface {
	Settings(ctx context.Context) (api.Settings, error)
	// Set changes options, given as text by their names. It returns when the
	// cluster has agreed. ErrInvalid says what is wrong with them.
	Set(ctx context.Context, values map[string]string) (api.Settings, error)
}

// Config is the configuration that all machines share, and what this agent makes of it.
type Config interface {
	// Effective returns the options of this agent, and where they come from.
	Effective() []api.ConfigOption
	// Entries returns the entries in force; kind "" means all.
	Entries(kind string) []api.ConfigEntry
	// Versions returns the last versions of an entry, the newest first.
	Versions(kind, name string) []api.ConfigEntry
	// Write changes entries, all of them or none. With dry it only says what would change.
	// ErrInvalid says what is wrong with them, ErrConflict what would not work.
	Write(ctx context.Context, changes []api.ConfigWrite, dry bool) (api.ConfigResult, error)
	// Check returns why entries must not replace all present ones: as Write does, or with force
	// only because they are not valid.
	Check(ctx context.Context, list []ring.Entry, force bool) error
}

// Services are the instances beside this agent.
type Services interface {
	// Services returns them in any order.
	Services() []api.Service
	// Register adds an instance, or replaces the one with its ID. ErrInvalid
	// says what is wrong with it.
	Register(api.ServiceRegistration) (api.RegisterResult, error)
	Deregister(id string) error
	// DeployAt checks the new version of an instance and, without dryRun, switches to it. Here and
	// in the next two, node is the name of its member, or "" for this one.
	DeployAt(ctx context.Context, node, id string, d api.Deployment, dryRun bool) (api.DeployResult, error)
	DeploymentsAt(ctx context.Context, node, id string) ([]api.PastDeployment, error)
	// TrafficAt asks all members how much they send to an instance.
	TrafficAt(ctx context.Context, node, id string) (api.ServiceTraffic, error)
	SetMaintenance(id string, m Maintenance) error
	// SetMaintenanceAt does that for an instance of another member, given by name.
	SetMaintenanceAt(ctx context.Context, node, id string, m Maintenance) error
	SetLoad(id string, load float64) error
	SetWeight(id string, weight int) error
	// SetWeightAt does that for an instance of another member, given by name.
	SetWeightAt(ctx context.Context, node, id string, weight int) error
}

// Maintenance says whether an instance gets traffic.
type Maintenance struct {
	Enable bool
	Drain  bool // it gets no new sessions, but the requests of those that it has
	Reason string

	Deadline time.Duration // of a drain: then its clients are moved; 0: never
}

// Checks receives the heart-beats of TTL checks.
type Checks interface {
	Report(id string, b HeartBeat) error
}

// HeartBeat is what an application reports with a TTL check.
type HeartBeat struct {
	Status string // passing, warning or critical
	Note   string
	Load   *float64 // nil: the last one remains valid
}

// Catalog is all members' instances.
type Catalog interface {
	Watcher
	// Instances returns them in any order.
	Instances() []api.CatalogInstance
	// Routes returns the hosts and paths of a service.
	Routes(service string) []string
	// Balance asks all members how the clients of a service are spread. ErrNotFound: it
	// has no instances.
	Balance(ctx context.Context, service string) (api.ServiceBalance, error)
	// LastRequest asks all members where the last request of a session went. Nil: no member knows.
	LastRequest(ctx context.Context, id string) *api.SessionRequest
	// KeyNames asks all members which Redis keys, or ids of applications, the cookies may stand for. A cookie may lack its name.
	KeyNames(ctx context.Context, cookies []http.Cookie) []string
	// EvenOut is Balance, and moves clients from instances with too many to others for some
	// seconds: those that were idle, or all.
	EvenOut(ctx context.Context, service string, all bool) (api.ServiceBalance, error)
}

// Raft is the consensus of the voters.
type Raft interface {
	// Configuration works without a leader too.
	Configuration(ctx context.Context) (api.RaftConfiguration, error)
	// RemovePeer removes a dead member, given by name or id. ErrNotFound: no such member;
	// ErrConflict: it is alive.
	RemovePeer(ctx context.Context, name string) error
	// TransferLeader gives leadership to a voter, given by name or id, or to any other one
	// if the name is empty.
	TransferLeader(ctx context.Context, name string) (api.LeaderResult, error)
	// Recover makes the living members a cluster of their own after the loss of a quorum.
	// ErrConflict: there is a quorum, or lost does not name exactly those that are silent.
	Recover(ctx context.Context, lost []string) (api.RaftRecovery, error)
}

// Process is the agent as a whole.
type Process interface {
	// Self returns the configuration with secrets masked, and statistics.
	Self() api.Self
	// Verdict evaluates the health of the cluster. Unserving returns only its findings on why
	// a new visitor gets no session here, and is cheap.
	Verdict() verdict.Verdict
	Unserving() []string
	// RestartVerdict is Verdict after fresh contact with every member. It may take two seconds.
	RestartVerdict() verdict.Verdict
	// Warnings says what has cost clients data lately, at any member.
	Warnings() []string
	// Leave hands over all sessions and leaves the cluster. The process ends some
	// time after it has returned, so that the response can be sent.
	Leave(ctx context.Context, force bool) error
	Reload(ctx context.Context) (api.ReloadResult, error)
}

// Snapshots are files with the state of the ring.
type Snapshots interface {
	// Snapshot returns the content of a file.
	Snapshot() ([]byte, error)
	// Restore takes over what a file says about the cluster as a whole, if check returns no
	// error for the entries in it. With force, it may be another cluster's. ErrInvalid: it is no
	// such file; ErrConflict: it does not fit.
	Restore(ctx context.Context, file []byte, force bool, check func(context.Context, []ring.Entry, bool) error) (api.Snapshot, error)
}

// Tokens changes the cluster's list of API tokens.
type Tokens interface {
	// PutToken adds a token, or replaces the one with its id. It returns when the
	// cluster has agreed.
	PutToken(ctx context.Context, t ring.Token) error
}

// Secrets changes the secrets of the whole cluster. All functions return what members
// accept then. ErrConflict: a member is not ready for the change.
type Secrets interface {
	Keyring(ctx context.Context) (api.Keyring, error)
	// InstallSecret adds a secret, given as text. ErrInvalid: it is none.
	InstallSecret(ctx context.Context, text string) (api.Keyring, error)
	UseSecret(ctx context.Context, id string) (api.Keyring, error)
	RemoveSecret(ctx context.Context, id string) (api.Keyring, error)
}

// Logs is the agent's log, to which readers subscribe. hclog.InterceptLogger implements
// it.
type Logs interface {
	RegisterSink(hclog.SinkAdapter)
	DeregisterSink(hclog.SinkAdapter)
}

// Doctor examines the agent and its cluster on request.
type Doctor interface {
	Examine(ctx context.Context) (api.Diagnosis, error)
	// AddressProblem says why the advertised address may be what keeps this agent from the others; "" if it is not.
	AddressProblem() string
	// Profiles returns profiles of the process by name.
	Profiles() map[string][]byte
}
