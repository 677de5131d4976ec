// Package redis lets applications keep their sessions with the clients that they have for Redis.
//
// It owns the connections: it reads commands, starts them, and sends the replies in order. What a
// command does to its key is in agent/redis/command, how commands and replies are written in
// agent/redis/resp. Each key is a session (see session.KeyID): commands that write run at its
// owner. Those that read run here if this member's replica may answer, and otherwise at the owner too.
//
// Connections wait in event loops; those over TLS, and all on systems without event loops, take
// the same steps in a goroutine each. Idle ones stay open, and have no buffers.
//
// It promises that a reply is never a guess. While an owner cannot be reached, or the outcome of
// a write is not known, the command is repeated with the same operation id: many applications log
// a user out for good after one error, or after one null that should have been a session.
// Commands of one connection about one key take effect in order, others at the same time.
//
// Each client has a budget: memory.go counts what it holds, and evicts the worst when all hold too much.
// pace.go moves work that takes long out of the event loops. strangers.go bounds those without a password,
// and the package password slows down those that guess.
//
// Start with conn.go, then command/doc.go.
//
// Files: server.go accepts connections, conn.go has their steps, goroutine.go those over TLS, unsent.go long
// replies. execute.go finds out what a command is, reject.go reports what is unsupported. For keys: lookup.go reads
// what is at this member, call.go, round.go and operation.go ask owners, several.go splits commands,
// compound.go has those that combine or move keys,
// joined.go joins a pipeline's writes to one key,
// transaction.go, exec.go and watch.go combine them, merging.go and effect.go merge changes that clients
// make at the same time. For the connection: client.go, clientlist.go, login.go, subscribe.go, describe.go, support.go,
// config.go, and info.go with counters.go and keyspace.go. later.go, listing.go, rename.go and wait.go have commands that take long.
package redis
