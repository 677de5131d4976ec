package config

import "github.com/rondel-project/rondel/agent/internal/option"

// Kubernetes holds the options of an agent that is a pod of a StatefulSet. Its node_name is the name of its pod.
type Kubernetes struct {
	// StatefulSet is the name of the StatefulSet. If it is empty, the agent knows nothing of Kubernetes.
	StatefulSet string `opt:"kubernetes.statefulset"`
	// Node is the name of the pod's node. If it is set, that node's zone is the default of zone.
	Node string `opt:"kubernetes.node"`
}

func (k Kubernetes) check(l *loader) {
	for name, value := range map[string]string{"kubernetes.statefulset": k.StatefulSet, "kubernetes.node": k.Node} {
		if value != "" && !option.IsHost(value) {
			l.fail(name, value, "must be the name of a Kubernetes object")
		}
	}
	if k.Node != "" && k.StatefulSet == "" {
		l.fail("kubernetes.node", k.Node, "needs kubernetes.statefulset")
	}
}
