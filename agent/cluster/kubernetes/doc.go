// Package kubernetes reads what an agent in a StatefulSet needs from the Kubernetes API: the number of pods, and the
// zone of its node. These are two GET requests, which do not justify the size of client-go.
//
// It promises to send the pod's token only to a server that the cluster's CA vouches for. It writes nothing, and
// decides nothing: agent/pod.go does.
package kubernetes
