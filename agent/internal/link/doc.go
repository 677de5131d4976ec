// Package link adds a virtual IP to a network interface, and speaks ARP and NDP for it.
// It works on Linux only.
package link

import "time"

// Lifetime is how long the kernel keeps an address that is not renewed.
const Lifetime = 2 * time.Second
