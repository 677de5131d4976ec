package services

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/agent/catalog"
)

// resolvConf is the file with the search list. Tests replace it.
var resolvConf = "/etc/resolv.conf"

// hostsFile finds only the names in /etc/hosts.
var hostsFile = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
	return nil, errors.ErrUnsupported
}}

// search returns the addresses of the first name in the search list that has any, and notes that name in l.
//
// Go's resolver cannot be left to do this. It walks the list once for each family, so their addresses may be those
// of different hosts. It also reports "no such host" if the name server has failed for the name that matters.
func (s *Services) search(ctx context.Context, h catalog.Host, l *lookup, uses6 bool) (found []netip.Addr, err error) {
	for _, name := range searchList(ctx, h.Name) {
		ips, failed := s.lookUp(ctx, catalog.Host{Name: name, Port: h.Port}, uses6)
		switch {
		case failed == nil:
			l.name = name
			return ips, nil
		case name == l.name: // the application is down or DNS has failed, and later names are other hosts
			return nil, failed
		case err == nil, isAbsent(err): // a name is absent only if the whole list is
			err = failed
		}
	}
	return nil, err
}

// searchList returns the full names that a host name may stand for, in the order of resolv.conf(5).
func searchList(ctx context.Context, name string) (names []string) {
	conf, err := os.ReadFile(resolvConf)
	if _, notInHosts := hostsFile.LookupNetIP(ctx, "ip", name); err != nil || notInHosts == nil {
		return []string{name}
	}
	self, _ := os.Hostname() // empty after an error
	_, ownDomain, _ := strings.Cut(self, ".")
	domains, ndots := []string{ownDomain}, 1
	for line := range strings.Lines(string(conf)) {
		switch words := strings.Fields(line); {
		case len(words) < 2:
		case words[0] == "search", words[0] == "domain":
			domains = words[1:]
		case words[0] == "options":
			for _, word := range words {
				if digits, ok := strings.CutPrefix(word, "ndots:"); ok {
					ndots, _ = strconv.Atoi(digits) // 0 after an error, as in the C library
				}
			}
		}
	}
	for _, domain := range domains {
		if domain = strings.TrimSuffix(domain, "."); domain != "" {
			names = append(names, name+"."+domain+".")
		}
	}
	if strings.Count(name, ".") >= ndots {
		return slices.Insert(names, 0, name+".")
	}
	return append(names, name+".")
}
