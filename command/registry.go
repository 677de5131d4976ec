package command

import (
	"github.com/mitchellh/cli"

	"github.com/rondel-project/rondel/command/agent"
	"github.com/rondel-project/rondel/command/completion"
	"github.com/rondel-project/rondel/command/config"
	"github.com/rondel-project/rondel/command/convert"
	"github.com/rondel-project/rondel/command/debug"
	"github.com/rondel-project/rondel/command/demo"
	"github.com/rondel-project/rondel/command/deploy"
	"github.com/rondel-project/rondel/command/doctor"
	"github.com/rondel-project/rondel/command/drain"
	forceleave "github.com/rondel-project/rondel/command/force-leave"
	"github.com/rondel-project/rondel/command/group"
	"github.com/rondel-project/rondel/command/health"
	"github.com/rondel-project/rondel/command/info"
	"github.com/rondel-project/rondel/command/join"
	"github.com/rondel-project/rondel/command/keygen"
	"github.com/rondel-project/rondel/command/keyring"
	"github.com/rondel-project/rondel/command/leave"
	"github.com/rondel-project/rondel/command/members"
	"github.com/rondel-project/rondel/command/monitor"
	"github.com/rondel-project/rondel/command/operator"
	"github.com/rondel-project/rondel/command/reload"
	"github.com/rondel-project/rondel/command/ring"
	"github.com/rondel-project/rondel/command/services"
	"github.com/rondel-project/rondel/command/session"
	"github.com/rondel-project/rondel/command/snapshot"
	"github.com/rondel-project/rondel/command/term"
	"github.com/rondel-project/rondel/command/token"
	"github.com/rondel-project/rondel/command/top"
	"github.com/rondel-project/rondel/command/validate"
	"github.com/rondel-project/rondel/command/version"
)

// registry returns every command by its name.
func registry(s term.Streams) map[string]cli.CommandFactory {
	commands := map[string]cli.Command{
		"agent":                         agent.New(s, buildAgent),
		"completion":                    completion.New(s, func() map[string]cli.CommandFactory { return registry(s) }),
		"config":                        group.New(s, "config", "Configure all agents in one place", "write", "read", "list", "delete", "versions", "restore"),
		"config delete":                 config.NewDelete(s),
		"config list":                   config.NewList(s),
		"config read":                   config.NewRead(s),
		"config restore":                config.NewRestore(s),
		"config versions":               config.NewVersions(s),
		"config write":                  config.NewWrite(s),
		"convert":                       group.New(s, "convert", "Translate the configuration of another server", "nginx"),
		"convert nginx":                 convert.NewNginx(s),
		"debug":                         debug.New(s),
		"demo":                          demo.New(s),
		"deploy":                        deploy.New(s),
		"doctor":                        doctor.New(s),
		"drain":                         drain.New(s),
		"force-leave":                   forceleave.New(s),
		"health":                        health.New(s),
		"info":                          info.New(s),
		"join":                          join.New(s),
		"keygen":                        keygen.New(s),
		"keyring":                       group.New(s, "keyring", "Change the secret of the running cluster", "list", "install", "use", "remove"),
		"keyring install":               keyring.NewInstall(s),
		"keyring list":                  keyring.NewList(s),
		"keyring remove":                keyring.NewRemove(s),
		"keyring use":                   keyring.NewUse(s),
		"leave":                         leave.New(s),
		"members":                       members.New(s),
		"monitor":                       monitor.New(s),
		"operator":                      group.New(s, "operator", "Inspect and configure the whole cluster", "raft", "set", "show"),
		"operator raft":                 group.New(s, "operator raft", "Inspect and change the voters", "list-peers", "recover", "remove-peer", "transfer-leader"),
		"operator raft list-peers":      operator.NewListPeers(s),
		"operator raft recover":         operator.NewRecover(s),
		"operator raft remove-peer":     operator.NewRemovePeer(s),
		"operator raft transfer-leader": operator.NewTransferLeader(s),
		"operator set":                  operator.NewSet(s),
		"operator show":                 operator.NewShow(s),
		"reload":                        reload.New(s),
		"ring":                          ring.New(s),
		"ring locate":                   ring.NewLocate(s),
		"ring move":                     ring.NewMove(s),
		"ring rebalance":                ring.NewRebalance(s),
		"services":                      group.New(s, "services", "List and change the instances of applications", "list", "balance", "register", "deregister", "maint", "drain", "weight"),
		"services balance":              services.NewBalance(s),
		"services deregister":           services.NewDeregister(s),
		"services drain":                services.NewDrain(s),
		"services list":                 services.NewList(s),
		"services maint":                services.NewMaint(s),
		"services register":             services.NewRegister(s),
		"services weight":               services.NewWeight(s),
		"session":                       group.New(s, "session", "Create, read and change sessions", "create", "get", "put", "delete", "locate", "explain", "list", "stats", "export", "import", "schema"),
		"session create":                session.NewCreate(s),
		"session delete":                session.NewDelete(s),
		"session explain":               session.NewExplain(s),
		"session export":                session.NewExport(s),
		"session get":                   session.NewGet(s),
		"session import":                session.NewImport(s),
		"session list":                  session.NewList(s),
		"session locate":                ring.NewSessionLocate(s),
		"session put":                   session.NewPut(s),
		"session schema":                session.NewSchema(s),
		"session stats":                 session.NewStats(s),
		"snapshot":                      group.New(s, "snapshot", "Save and restore the state of the ring", "save", "restore", "inspect"),
		"snapshot inspect":              snapshot.NewInspect(s),
		"snapshot restore":              snapshot.NewRestore(s),
		"snapshot save":                 snapshot.NewSave(s),
		"token":                         group.New(s, "token", "Create and revoke tokens of the HTTP API", "create", "list", "revoke"),
		"token create":                  token.NewCreate(s),
		"token list":                    token.NewList(s),
		"token revoke":                  token.NewRevoke(s),
		"top":                           top.New(s),
		"validate":                      validate.New(s),
		"version":                       version.New(s),
	}
	factories := make(map[string]cli.CommandFactory, len(commands))
	for name, command := range commands {
		if g, ok := command.(*group.Command); ok {
			g.List = commands[name+" list"]
		}
		factories[name] = func() (cli.Command, error) { return command, nil }
	}
	return factories
}
