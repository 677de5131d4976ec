// Package secret holds the one secret that protects a cluster, and derives from
// it the keys for each purpose: gossip, connections between agents, API tokens.
//
// It owns the texts that users write and read, the file in which the agents and
// commands of one user share a secret, and the keyring that changes while an
// agent runs.
//
// It promises that two purposes never share a key, that no key reveals the secret or
// another key, and that a Secret can be printed without revealing it.
//
// It does not encrypt, sign or send anything.
package secret
