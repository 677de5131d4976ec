package command

import (
	"context"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent"
	"github.com/rondel-project/rondel/agent/config"
	command "github.com/rondel-project/rondel/command/agent"
)

// buildAgent builds the agent for package command/agent.
func buildAgent(ctx context.Context, cfg config.Runtime, log hclog.Logger, reload command.ReloadFunc) (command.Agent, error) {
	a, err := agent.New(ctx, cfg, log, agent.ReloadFunc(reload))
	if err != nil {
		return nil, err // the interface must be nil, not hold a nil *Agent
	}
	a.GuardAddress() // the command restarts the agent when a better address appears
	return a, nil
}
