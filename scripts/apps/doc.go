// Package apps tests whole applications on three agents: users log in and work, a machine is
// killed, and they go on. Each application is configured as the manual's recipe says, and talks to
// loopback addresses only.
//
// The tests have the build tag "apps". `make test-apps` installs the applications and runs them;
// with CONTROL=true they use one real Redis, which outlives the killed machine.
package apps
