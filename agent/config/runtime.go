package config

import (
	"net/netip"
	"slices"

	"github.com/rondel-project/rondel/agent/auth/secret"
	"github.com/rondel-project/rondel/agent/proxy/route"
	"github.com/rondel-project/rondel/api"
)

// Runtime holds all options of an agent. It is passed by value and never changed
// once it is loaded. The tags are those of package option.
type Runtime struct {
	Dev     bool `opt:"dev"` // everything in memory
	Node    Node
	Log     Log
	Network Network
	Join    Join
	PKI     PKI
	Cluster Cluster
	Session Session
	API     API
	Proxy   Proxy
	Redis   Redis

	Telemetry  Telemetry
	VirtualIP  VirtualIP
	Kubernetes Kubernetes

	Services []api.ServiceRegistration // of the service blocks, sorted by ID
	Routes   []route.Route             `opt:"route,reload"` // sorted by Name

	// ServiceDefaults are what entries of the cluster set for services, by name. They are in
	// Services already; instances that are registered by API inherit them.
	ServiceDefaults map[string]api.ServiceRegistration

	Address AddressChoice `opt:"-"` // zero if bind or advertise names the address

	Origins Origins // the source of each option that is set
}

// HasRouteTo reports whether a route leads to the service.
func (r *Runtime) HasRouteTo(service string) bool {
	return slices.ContainsFunc(r.Routes, func(r route.Route) bool { return r.Service == service })
}

// file is everything that can be written in a configuration file.
type file struct {
	Runtime
	Services []service `opt:"service"`
}

// Node is the identity of this agent and the place of its state.
type Node struct {
	Name    string `opt:"node_name"` // default: the host name
	DataDir string `opt:"data_dir"`  // empty with Dev
	PidFile string `opt:"pid_file"`
	Witness bool   `opt:"witness"`
	// Zone names the machines that may fail together with this one.
	Zone string `opt:"zone"`
	// LeaveOnTerminate makes the agent leave the cluster when it is stopped.
	LeaveOnTerminate bool `opt:"leave_on_terminate"`
}

// Log is the agent's log.
type Log struct {
	Level string `opt:"log_level,reload" default:"info" rule:"trace|debug|info|warn|error"`
	JSON  bool   `opt:"log_json"`
}

// Network holds the addresses of the agent. Port 0 means one that the operating
// system picks.
type Network struct {
	Bind      netip.Addr     `opt:"bind" default:"0.0.0.0"`
	Advertise netip.Addr     `opt:"advertise"` // default: see chooseAdvertise
	Client    netip.Addr     `opt:"client" default:"127.0.0.1"`
	HTTP      netip.AddrPort `opt:"ports.http" default:"8700"`
	Gossip    netip.AddrPort `opt:"ports.gossip" default:"8701"`
	RPC       netip.AddrPort `opt:"ports.rpc" default:"8702"`
}

const defaultGossipPort = 8701

// Profile names a set of gossip timings.
type Profile string

// LAN and Local find a dead member in about two seconds; WAN allows for long
// distances.
const (
	LAN   Profile = "lan"
	WAN   Profile = "wan"
	Local Profile = "local"
)

// Join says how this agent finds its cluster and authenticates to it. Addresses
// are host:port with the gossip port.
type Join struct {
	BootstrapExpect int      `opt:"bootstrap_expect" rule:"0..1000"`
	Once            []string `opt:"join"`
	Retry           []string `opt:"retry_join,reload"`
	Profile         Profile  `opt:"profile" default:"lan" rule:"lan|wan|local"`

	// BootstrapConfig are files with the entries that a new cluster begins with.
	BootstrapConfig []string `opt:"bootstrap_config"`
	Entries         []Entry  // in these files

	// Secrets protect everything between agents: all are accepted, the first
	// signs. Without one, agents on loopback share the one of their user. Those of
	// the two options below are among them.
	Secrets    []secret.Secret `opt:"secret,reload" secret:"key"`
	SecretFile string          `opt:"secret_file,reload"`
	Encrypt    []secret.Secret `opt:"encrypt,reload" secret:"key"` // the name that users of Consul know
	Insecure   bool            `opt:"insecure,reload"`             // Secrets is the public one
}

// PKI names the files of certificates that agents use between each other instead
// of those that they derive from the secret.
type PKI struct {
	CA       Authorities `opt:"tls.ca_file,reload"` // none: they are derived
	CertFile string      `opt:"tls.cert_file,reload"`
	KeyFile  string      `opt:"tls.key_file,reload"`
}
