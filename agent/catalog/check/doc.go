// Package check tests the health of instances: by HTTP, by a TCP connection,
// or by heart-beats that the application sends.
//
// It owns the state of each check of each instance. It promises:
//
//   - A check is critical before its first success. A change of state needs Rise
//     successes or Fall failures in a row. The first result and each change are
//     reported once, with the reason.
//   - Set keeps the state of a check that has not changed.
//   - Each probe uses its own connection, and follows no redirects.
//
// It knows no members and logs nothing: it reports results to a callback. An instance
// without checks is passing for package catalog.
package check
