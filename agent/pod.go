package agent

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/rondel-project/rondel/agent/cluster/kubernetes"
	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/datadir"
	"github.com/rondel-project/rondel/agent/internal/beat"
	"github.com/rondel-project/rondel/agent/internal/watch"
)

// Kubernetes is the API server of a pod's cluster.
type Kubernetes interface {
	Replicas(ctx context.Context, statefulSet string) (int, error)
	Zone(ctx context.Context, node string) (string, error)
}

// pod is an agent's place in a StatefulSet. The zero value is that of an agent outside of Kubernetes.
type pod struct {
	config.Kubernetes
	api     Kubernetes
	log     hclog.Logger
	problem watch.Value[string] // of the last request for the StatefulSet
}

// How long a request is repeated.
const (
	// shortRetry covers a new pod whose network does not work yet.
	shortRetry = 5 * time.Second
	// stopRetry is longer, since a scale-down that goes unnoticed can cost the majority. It delays each restart during an outage.
	stopRetry = 30 * time.Second
)

// retry repeats a request until it succeeds, up to a limit.
func retry[T any](ctx context.Context, limit time.Duration, request func() (T, error)) (T, error) {
	for deadline := time.Now().Add(limit); ; {
		result, err := request()
		if err == nil || time.Now().After(deadline) {
			return result, err
		}
		select {
		case <-ctx.Done():
			return result, err
		case <-time.After(time.Second):
		}
	}
}

// complete takes bootstrap_expect and the zone from Kubernetes. While the API server is down, an agent starts with the
// number of its files and the zone of its last run.
func (p *pod) complete(ctx context.Context, cfg *config.Runtime, dir *datadir.Dir) {
	ordinal, ok := kubernetes.Ordinal(p.StatefulSet, cfg.Node.Name)
	if !ok {
		return
	}
	if replicas, ok := p.replicas(ctx, shortRetry); ok {
		cfg.Join.BootstrapExpect = replicas
	}
	// A pod that was added to a cluster of one must not create another.
	cfg.Join.BootstrapExpect = max(cfg.Join.BootstrapExpect, ordinal+1)
	if p.Node == "" || cfg.Node.Zone != "" {
		return
	}
	var err error
	if cfg.Node.Zone, err = retry(ctx, shortRetry, func() (string, error) { return p.api.Zone(ctx, p.Node) }); err != nil {
		if t, _ := dir.CachedTable(); t != nil && t.ByID(dir.ID) != nil { // Cluster.AdoptCached logs the error
			cfg.Node.Zone = t.ByID(dir.ID).Zone
		}
		p.log.Warn("starting with the zone of the last run, if there is one", "zone", cfg.Node.Zone, "error", err)
	}
}

// replicas returns the size of the StatefulSet. If Kubernetes does not tell, it reports that to the operator.
func (p *pod) replicas(ctx context.Context, limit time.Duration) (int, bool) {
	replicas, err := retry(ctx, limit, func() (int, error) { return p.api.Replicas(ctx, p.StatefulSet) })
	problem := ""
	if err != nil {
		problem = "An agent would not notice a scale-down, so let it reach the Kubernetes API: " + err.Error()
		if p.problem.Get() == "" {
			p.log.Warn("this agent would not notice a scale-down", "error", err)
		}
	}
	p.problem.Set(problem)
	return replicas, err == nil
}

// scaledAway returns those of some members whose pods the StatefulSet no longer has. A size of zero is a stop of all
// agents, which remain members.
func (p *pod) scaledAway(ctx context.Context, limit time.Duration, names ...string) []string {
	if p.StatefulSet == "" || len(names) == 0 && p.problem.Get() == "" {
		return nil
	}
	replicas, _ := p.replicas(ctx, limit)
	return slices.DeleteFunc(names, func(name string) bool {
		ordinal, ok := kubernetes.Ordinal(p.StatefulSet, name)
		return !ok || replicas == 0 || ordinal < replicas
	})
}

// checkExpect returns an error if the StatefulSet keeps this pod, but has another size than the agent has started with.
func (p *pod) checkExpect(ctx context.Context, cfg *config.Runtime) error {
	ordinal, ok := kubernetes.Ordinal(p.StatefulSet, cfg.Node.Name)
	if replicas, _ := p.replicas(ctx, shortRetry); ok && ordinal < replicas && replicas != cfg.Join.BootstrapExpect {
		return fmt.Errorf("the StatefulSet went from %d to %d pods before the cluster had formed, so this agent exits to start again", cfg.Join.BootstrapExpect, replicas)
	}
	return nil
}

// followSize removes the members that could not leave at a scale-down, such as those that were down then. While there is no
// cluster, another size ends the agent, because all must expect the same number. The kubelet then starts it again.
func (a *Agent) followSize(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(beat.Next(3 * time.Second)):
		}
		if a.Cluster.Hello().Cluster == [16]byte{} {
			if err := a.pod.checkExpect(ctx, a.config.Get()); err != nil {
				return err
			}
		}
		for _, name := range a.pod.scaledAway(ctx, shortRetry, a.Cluster.Removable()...) {
			if a.Cluster.RemoveIfHarmless(name) {
				a.log.Info("removed a failed member, since the StatefulSet no longer has its pod", "member", name)
			}
		}
	}
}
