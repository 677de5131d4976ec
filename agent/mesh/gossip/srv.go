package gossip

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
)

// maxSRV is how many records of one name are used. One agent that responds is enough to join.
const maxSRV = 64

// resolveSRV returns the addresses of a name's SRV records. A target that cannot be resolved
// causes an error, which comes together with the addresses of the others.
func resolveSRV(ctx context.Context, by Resolver, name string) ([]netip.AddrPort, error) {
	lookup, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	_, records, err := by.LookupSRV(lookup, "", "", name) // by priority; with an error, the valid ones
	records = slices.DeleteFunc(records, func(r *net.SRV) bool { return r.Target == "." || r.Port == 0 })
	if len(records) == 0 && err == nil {
		return nil, errors.New("no SRV record has a target and a port")
	}
	records = records[:min(len(records), maxSRV)]

	found, errs := make([][]netip.AddrPort, len(records)), make([]error, len(records))
	var lookups sync.WaitGroup
	for i, r := range records {
		lookups.Go(func() { found[i], errs[i] = resolveHost(ctx, by, r.Target, r.Port) })
	}
	lookups.Wait()
	return slices.Concat(found...), errors.Join(append(errs, err)...)
}
