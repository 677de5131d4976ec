package settings

import (
	"net/netip"

	"github.com/rondel-project/rondel/agent/catalog/load"
	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/command/flags"
)

// Settings collects the flags and files that configure an agent.
type Settings struct {
	paths      []string
	flags      []config.Setting
	advertised netip.Addr // see KeepAddress
}

type setting struct {
	flag, option, placeholder, text string
	repeat                          bool
}

// table holds every flag that sets an option.
func table() []setting {
	return []setting{
		{"data-dir", "data_dir", "DIR", "directory of the agent's identity and state", false},
		{"node", "node_name", "NAME", "name of this member (default: the host name; followed by the address if -bind is a loopback address such as 127.0.0.12)", false},
		{"zone", "zone", "NAME", "availability zone or rack of this machine: copies and votes are spread over zones", false},
		{"bind", "bind", "ADDRESS", "address for gossip, traffic between agents and the proxy (default 0.0.0.0)", false},
		{"advertise", "advertise", "ADDRESS", "address by which other agents reach this one (default: -bind, else the local address that is used to reach -retry-join or -join, else this machine's only private or public address)", false},
		{"client", "client", "ADDRESS", "address for the HTTP API and the Redis port (default 127.0.0.1)", false},
		{"http-port", "ports.http", "PORT", "port of the HTTP API (default 8700)", false},
		{"gossip-port", "ports.gossip", "PORT", "port of gossip, TCP and UDP (default 8701)", false},
		{"rpc-port", "ports.rpc", "PORT", "port for traffic between agents (default 8702)", false},
		{"redis-port", "redis_port", "PORT", "port for Redis clients, 8703 by convention; without this option the agent opens no Redis port", false},
		{"proxy-port", "proxy_port", "PORT", "port of the HTTP proxy (default 8780)", false},
		{"bootstrap-expect", "bootstrap_expect", "N", "create a new cluster when this many agents have found each other", false},
		{"join", "join", "ADDRESS", "agent to join; the agent does not start if none responds", true},
		{"retry-join", "retry_join", "ADDRESS", "agent to join, tried until one responds", true},
		{"service", "service", "NAME:PORT", "an application on this machine that gets requests", true},
		{"profile", "profile", "lan|wan|local", "gossip timings (default lan)", false},
		{"secret-file", "secret_file", "FILE", "file with the cluster's secret, from `rondel keygen`", false},
		{"encrypt", "encrypt", "SECRET", "the cluster's secret; ps shows flags to all users, so prefer -secret-file", false},
		{"log-level", "log_level", "LEVEL", "trace, debug, info, warn or error (default info)", false},
		{"pid-file", "pid_file", "FILE", "file for the process id", false},
	}
}

// Declare adds the flags to a command.
func (s *Settings) Declare(set *flags.Set) {
	for name, placeholder := range map[string]string{"config-file": "FILE", "config-dir": "DIR"} {
		set.Func(name, placeholder, "configuration to read; later ones override earlier ones", true, func(text string) error {
			s.paths = append(s.paths, text)
			return nil
		})
	}
	for _, t := range table() {
		set.Func(t.flag, t.placeholder, t.text, t.repeat, s.add(t.flag, t.option))
	}
	for _, t := range []setting{
		{flag: "dev", option: "dev", text: "development mode: everything on 127.0.0.1 and in memory, a cluster of one"},
		{flag: "witness", option: "witness", text: "vote for a leader, but hold no sessions"},
		{flag: "log-json", option: "log_json", text: "log one JSON document per line"},
	} {
		set.Switch(t.flag, t.text, s.add(t.flag, t.option))
	}
}

func (s *Settings) add(flag, option string) func(string) error {
	return func(text string) error {
		s.flags = append(s.flags, config.Setting{Option: option, Value: text, Flag: "-" + flag})
		return nil
	}
}

// HasFlags reports whether a flag has set an option.
func (s *Settings) HasFlags() bool { return len(s.flags) > 0 }

// Empty reports whether there are neither flags nor files.
func (s *Settings) Empty() bool { return len(s.paths)+len(s.flags) == 0 }

// KeepAddress makes later calls of Load keep the address that was chosen for a running agent to advertise.
func (s *Settings) KeepAddress(running config.Runtime) {
	if _, set := running.Origins["advertise"]; !set {
		s.advertised = running.Network.Advertise
	}
}

// WithAddress returns a copy whose Load chooses an address to advertise, if the machine has it.
func (s Settings) WithAddress(addr netip.Addr) *Settings {
	s.advertised = addr
	return &s
}

// Load reads the configuration: first the paths from flags, then those given here.
// Each call reads the files again.
func (s *Settings) Load(environ []string, paths ...string) (config.Loaded, error) {
	host, err := config.ThisHost()
	if err != nil {
		return config.Loaded{}, err
	}
	host.Memory, host.Advertised = load.Memory(), s.advertised
	return config.Load(config.Options{
		Paths:   append(s.paths[:len(s.paths):len(s.paths)], paths...),
		Environ: environ,
		Flags:   s.flags,
		Host:    host,
	})
}
