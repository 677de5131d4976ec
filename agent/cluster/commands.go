package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"time"

	"github.com/rondel-project/rondel/agent/internal/fault"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/mesh/rpc"
	"github.com/rondel-project/rondel/agent/mesh/wire"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/ring/consensus"
	"github.com/rondel-project/rondel/agent/ring/leader"
	"github.com/rondel-project/rondel/api"
)

const (
	commandTimeout = 10 * time.Second // for a leader to execute an operator's command
	leaderTimeout  = 3 * time.Second  // for one leader to answer
	tableTimeout   = 2 * time.Second  // until this agent has the table with the result
)

// Result is what an operator's command has changed.
type Result struct {
	Moved int        // slots that got another home
	Epoch ring.Epoch // of the table with the change
}

// The codes of a command that was not executed.
const (
	codeNotLeader = "not_leader"
	codeUnknown   = "unknown_member"
	codeRefused   = "refused"
	codeOutdated  = "outdated"
	codeBusy      = "busy"
	codeOutcome   = "outcome_unknown"
)

// commandRequest is an operator's command on its way to the leader.
type commandRequest struct {
	Kind    string
	Command json.RawMessage
}

// serverCommand is a command that changes the Raft configuration, not the table.
type serverCommand interface {
	execute(ctx context.Context, raft *consensus.Node) error
}

// removePeer removes a server from the Raft configuration.
type removePeer struct{ ID member.ID }

func (r removePeer) execute(ctx context.Context, raft *consensus.Node) error {
	return raft.RemoveServer(ctx, r.ID)
}

// transferLeader gives leadership to a server; "": to the one that is furthest.
type transferLeader struct{ To member.ID }

func (t transferLeader) execute(ctx context.Context, raft *consensus.Node) error {
	return raft.TransferLeadership(ctx, t.To)
}

// command is a leader.Command or a serverCommand.
type command any

func kindOf(c command) string { return reflect.TypeOf(c).Name() }

func encodeCommand(command command) (r commandRequest, err error) {
	r.Kind = kindOf(command)
	r.Command, err = json.Marshal(command)
	return r, err
}

func (r commandRequest) decode() (command, error) {
	for _, known := range []command{leader.Drain{}, leader.Rebalance{}, leader.Move{}, leader.Stay{}, leader.Set{}, leader.PutToken{}, leader.PutEntries{}, leader.Restore{}, removePeer{}, transferLeader{}} {
		if kindOf(known) != r.Kind {
			continue
		}
		command := reflect.New(reflect.TypeOf(known))
		if json.Unmarshal(r.Command, command.Interface()) == nil {
			return command.Elem().Interface(), nil
		}
	}
	return nil, &wire.CodedError{Code: "malformed", Message: "not a command that this agent knows"}
}

func (c *Control) handleCommands() {
	rpc.Handle(c.Transport, rpc.Command, func(ctx context.Context, _ wire.Hello, r commandRequest) (Result, error) {
		command, err := r.decode()
		if err != nil {
			return Result{}, err
		}
		return c.executeHere(ctx, command)
	})
}

// executeHere executes a command as the leader. Its errors can be sent to other agents.
func (c *Control) executeHere(ctx context.Context, command command) (Result, error) {
	if err := c.Raft.Suspended(); err != nil && c.LeaderID() == c.Self {
		return Result{}, &wire.CodedError{Code: codeRefused, Message: "nothing can be changed until the leader's disk accepts writes: " + err.Error()}
	}
	if change, ok := command.(serverCommand); ok {
		return Result{}, c.changeServers(ctx, change)
	}
	switch put := command.(type) {
	case leader.PutToken:
		if len(put.Token.Name) > ring.MaxTokenName {
			return Result{}, &wire.CodedError{Code: "malformed", Message: "the name of the token is too long"}
		}
		put.Now = time.Now().Unix()
		command = put
	case leader.PutEntries:
		put.Entries = slices.Clone(put.Entries)
		for i := range put.Entries {
			put.Entries[i].Version, put.Entries[i].Written = 0, time.Now().Unix()
		}
		command = put
	}
	a, err := c.leader.Execute(ctx, command.(leader.Command))
	code := codeOutcome
	switch {
	case err == nil:
		return Result{a.Moved, a.Epoch}, nil
	case errors.Is(err, leader.ErrNotLeader):
		code = codeNotLeader
	case errors.Is(err, leader.ErrBusy):
		code = codeBusy
	case errors.Is(err, ring.ErrStale):
		code = codeOutdated
	case errors.Is(err, leader.ErrRefused):
		code = codeRefused
	case errors.Is(err, ring.ErrUnknownMember):
		code = codeUnknown
	}
	return Result{}, &wire.CodedError{Code: code, Message: err.Error()}
}

// changeServers changes the Raft configuration as the leader.
func (c *Control) changeServers(ctx context.Context, change serverCommand) error {
	if !c.Leading() {
		return &wire.CodedError{Code: codeNotLeader, Message: leader.ErrNotLeader.Error()}
	}
	if err := change.execute(ctx, c.Raft); err != nil {
		return &wire.CodedError{Code: codeRefused, Message: err.Error()}
	}
	return nil
}

// Execute sends an operator's command to the leader until one has executed it, and
// waits until this agent's own table shows the result. If a change of leaders hides the
// outcome, the command is repeated, but for a Move, which would move slots twice.
func (c *Control) Execute(ctx context.Context, command command) (r Result, err error) {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	t := time.NewTicker(pollInterval)
	defer t.Stop()
	for {
		r, err = c.askLeader(ctx, command)
		if err == nil {
			c.awaitEpoch(ctx, r.Epoch)
			return r, nil
		}
		if err := finalError(command, err); err != nil {
			return r, err
		}
		select {
		case <-ctx.Done():
			return r, &api.Error{StatusCode: http.StatusServiceUnavailable, Code: api.CodeNoLeader, Message: "no leader has taken this up; the ring can change once a majority of voters is there"}
		case <-t.C:
		}
	}
}

// finalError returns the error for the operator, nil where the command can be repeated.
func finalError(command command, err error) error {
	if errors.Is(err, wire.ErrUnreachable) {
		return nil
	}
	coded := &wire.CodedError{Code: codeOutcome}
	errors.As(err, &coded)
	switch coded.Code {
	case codeRefused:
		return fault.New(fault.ErrConflict, errors.New(coded.Message))
	case codeOutdated:
		return ring.ErrStale
	case codeUnknown:
		return fault.New(fault.ErrNotFound, errors.New(coded.Message))
	case codeNotLeader, codeBusy:
		return nil
	case codeOutcome:
		if _, move := command.(leader.Move); !move {
			return nil
		}
		return &api.Error{StatusCode: http.StatusGatewayTimeout, Code: api.CodeOutcomeUnknown, Message: "the leader has changed meanwhile, and it is not known whether this was done; `rondel ring` shows it"}
	}
	return fmt.Errorf("ask the leader: %w", err)
}

func (c *Control) askLeader(ctx context.Context, command command) (Result, error) {
	id := c.LeaderID()
	if id == "" {
		return Result{}, wire.ErrUnreachable
	}
	ctx, cancel := context.WithTimeout(ctx, leaderTimeout)
	defer cancel()
	if id == c.Self {
		return c.executeHere(ctx, command)
	}
	p, ok := c.Roster.Peer(id)
	if !ok {
		return Result{}, wire.ErrUnreachable
	}
	request, err := encodeCommand(command)
	if err != nil {
		return Result{}, err
	}
	return rpc.Ask[Result](ctx, c.Transport, p.Addr, rpc.Command, request)
}

// awaitEpoch waits a little until this agent has a table at least as new.
func (c *Control) awaitEpoch(ctx context.Context, epoch ring.Epoch) {
	ctx, cancel := context.WithTimeout(ctx, tableTimeout)
	defer cancel()
	for v := c.Sessions.View(); v.Table.Epoch < epoch; v = c.Sessions.View() {
		select {
		case <-ctx.Done():
			return
		case <-v.Newer():
		}
	}
}
