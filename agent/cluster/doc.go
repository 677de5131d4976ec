// Package cluster is this agent's part in the cluster: which members are present, which
// one leads, and what members and the leader send each other.
//
// Cluster joins gossip and the Raft server. Roster is the latest member list. Control forms
// a new cluster, leads when elected, carries messages between the session engine and the
// leader, directly or through another member, sends operators' commands to the leader, and
// hands slots over when the agent stops or leaves.
//
// It promises that a message which only the leader may send is accepted only from the
// leader, and that an agent which stops waits for others only while one could take over.
// It does not decide which member gets which slot: that is agent/ring/leader.
//
// Files: cluster.go builds and runs it all; membership.go, roster.go and table.go follow
// members and the table; control.go, routes.go, probe.go, voters.go and commands.go are the
// way to the leader; handover.go, observer.go and leave.go are the way out; members.go,
// operator.go, settings.go, secrets.go and keyring.go answer operators; follow.go applies the
// settings of an agent's files in Kubernetes.
package cluster
