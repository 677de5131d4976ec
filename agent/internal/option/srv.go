package option

import "regexp"

var srvName = regexp.MustCompile(`(?i)^_[a-z0-9-]+\._(tcp|udp)(\.[a-z0-9_-]+)+\.?$`)

// IsSRV reports whether text names SRV records, as "_gossip._tcp.example.com" does (RFC 2782).
func IsSRV(text string) bool { return len(text) <= 254 && srvName.MatchString(text) }
