// Package password checks the password that the operator has chosen for Redis clients, and slows down guessing.
//
// A delay after a wrong password is not enough, because a guesser can take silence for "wrong" and open another
// connection. So the check itself waits. Once a network has sent a wrong password, all of its passwords are checked
// in turns, and a wrong one holds its turn for a while. Clients in other networks do not wait.
//
// A wrong password that a network repeats is no new guess, so it is rejected without a turn. Otherwise an application
// with an old password would lock out the others on its machine.
//
// The package knows no connections and no tokens.
package password
