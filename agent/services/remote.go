package services

import (
	"context"
	"errors"
	"fmt"

	"github.com/rondel-project/rondel/agent/internal/fault"
	"github.com/rondel-project/rondel/agent/mesh/rpc"
	"github.com/rondel-project/rondel/agent/mesh/wire"
	"github.com/rondel-project/rondel/api"
)

// deployQuestion is the question of the methods for deployments.
type deployQuestion struct {
	ID string
	api.Deployment
	Dry bool
}

// kinds are the errors that keep their meaning between agents, by their codes.
var kinds = map[string]error{"invalid": fault.ErrInvalid, "not_found": fault.ErrNotFound, "conflict": fault.ErrConflict, "unavailable": fault.ErrUnavailable}

func (s *Services) serveDeployments(t *wire.Transport) {
	serve(t, rpc.Deploy, s.deployHere)
	serve(t, rpc.Deployments, s.deploymentsHere)
	serve(t, rpc.InstanceTraffic, s.trafficHere)
}

func (s *Services) deployHere(ctx context.Context, q deployQuestion) (api.DeployResult, error) {
	return s.Deploy(ctx, q.ID, q.Deployment, q.Dry)
}

func (s *Services) deploymentsHere(_ context.Context, q deployQuestion) ([]api.PastDeployment, error) {
	_, _, err := s.Registration(q.ID)
	return s.Deployments(q.ID), err
}

func (s *Services) trafficHere(ctx context.Context, q deployQuestion) (api.ServiceTraffic, error) {
	return s.Traffic(ctx, q.ID)
}

// DeployAt implements httpapi.Services.
func (s *Services) DeployAt(ctx context.Context, node, id string, d api.Deployment, dryRun bool) (api.DeployResult, error) {
	return askAt(ctx, s, node, rpc.Deploy, deployQuestion{id, d, dryRun}, s.deployHere)
}

// DeploymentsAt implements httpapi.Services.
func (s *Services) DeploymentsAt(ctx context.Context, node, id string) ([]api.PastDeployment, error) {
	return askAt(ctx, s, node, rpc.Deployments, deployQuestion{ID: id}, s.deploymentsHere)
}

// TrafficAt implements httpapi.Services.
func (s *Services) TrafficAt(ctx context.Context, node, id string) (api.ServiceTraffic, error) {
	return askAt(ctx, s, node, rpc.InstanceTraffic, deployQuestion{ID: id}, s.trafficHere)
}

// serve answers the questions that askAt sends.
func serve[A any](t *wire.Transport, method byte, here func(context.Context, deployQuestion) (A, error)) {
	rpc.Handle(t, method, func(ctx context.Context, _ wire.Hello, q deployQuestion) (A, error) {
		answer, err := here(ctx, q)
		for code, kind := range kinds {
			if errors.Is(err, kind) {
				return answer, &wire.CodedError{Code: code, Message: err.Error()}
			}
		}
		return answer, err
	})
}

// askAt asks a member by name. "" is this agent, which answers with here.
func askAt[A any](ctx context.Context, s *Services, node string, method byte, q deployQuestion, here func(context.Context, deployQuestion) (A, error)) (answer A, err error) {
	if node == "" || node == s.Config.Get().Node.Name {
		return here(ctx, q)
	}
	addr, err := s.addrOf(node)
	if err != nil {
		return answer, err
	}
	answer, err = rpc.Ask[A](ctx, s.transport, addr, method, q)
	switch coded := (*wire.CodedError)(nil); {
	case err == nil:
		return answer, nil
	case !errors.As(err, &coded):
		return answer, fault.New(fault.ErrUnavailable, fmt.Errorf("%s does not respond: %w", node, err))
	case kinds[coded.Code] != nil:
		return answer, fault.New(kinds[coded.Code], errors.New(coded.Message))
	}
	return answer, err
}

// addrOf returns where another member is reached.
func (s *Services) addrOf(node string) (string, error) {
	for _, t := range s.Members() {
		if t.Name == node {
			return t.Addr, nil
		}
	}
	return "", fault.New(fault.ErrNotFound, fmt.Errorf("no member that responds is called %q", node))
}
