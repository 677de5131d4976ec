package config

import "testing"

func TestPeerAddress_srvNamesGetNoPort(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"_gossip._tcp.rondel":          "_gossip._tcp.rondel",
		"_rondel._UDP.service.consul.": "_rondel._UDP.service.consul.",
		"gossip.tcp.rondel":            "gossip.tcp.rondel:8701",
	} {
		if got, ok := peerAddress(text, 8701); got != want || !ok {
			t.Errorf("%s: got %q, %t, want %q", text, got, ok, want)
		}
	}
}
