package header

import (
	"net/netip"
	"testing"

	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/proxy/listener"
)

// The client is the rightmost address that is not a trusted proxy, in canonical form.
func TestOrigin_whoTheClientIs(t *testing.T) {
	t.Parallel()
	trusted := []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8"), netip.MustParsePrefix("2001:db8:1::/48")}
	for _, tc := range []struct{ peer, fields, client, secure string }{
		{"192.0.2.1:5", "X-Forwarded-For: 192.0.2.66\r\nX-Forwarded-Proto: https\r\n", "192.0.2.1", "http"},
		{"10.0.0.1:5", "", "10.0.0.1", "http"},
		{"10.0.0.1:5", "X-Forwarded-For: 192.0.2.66\r\nX-Forwarded-Proto: HTTPS\r\n", "192.0.2.66", "https"},
		{"[::ffff:10.0.0.1]:5", "X-Forwarded-For: ::ffff:192.0.2.66\r\n", "192.0.2.66", "http"},
		{"10.0.0.1:5", "X-Forwarded-For: 198.51.100.1, 192.0.2.66, 10.0.0.2 ,10.0.0.3\r\n", "192.0.2.66", "http"},
		{"10.0.0.1:5", "X-Forwarded-For: 198.51.100.1\r\nX-Forwarded-For: 192.0.2.66\r\nX-Forwarded-For: 10.9.9.9\r\n", "192.0.2.66", "http"},
		{"10.0.0.1:5", "X-Forwarded-For: 10.0.0.3, 10.0.0.2\r\n", "10.0.0.3", "http"},
		{"10.0.0.1:5", "X-Forwarded-For: 192.0.2.66:4711\r\n", "192.0.2.66", "http"},
		{"10.0.0.1:5", "X-Forwarded-For: 2001:DB8:0:0::66\r\n", "2001:db8::66", "http"},
		{"10.0.0.1:5", "X-Forwarded-For: [2001:db8::66]:4711\r\n", "2001:db8::66", "http"},
		{"10.0.0.1:5", "X-Forwarded-For: [2001:db8::66]\r\n", "2001:db8::66", "http"},
		{"10.0.0.1:5", "X-Forwarded-For: 192.0.2.66, evil, 10.0.0.2\r\n", "10.0.0.2", "http"},
		{"10.0.0.1:5", "X-Forwarded-For: 192.0.2.66, , 10.0.0.2\r\n", "10.0.0.2", "http"},
		{"10.0.0.1:5", "X-Forwarded-For: unknown\r\n", "10.0.0.1", "http"},
		{"10.0.0.1:5", "X-Forwarded-For: 010.0.0.2\r\n", "10.0.0.1", "http"},
		{"10.0.0.1:5", "X-Forwarded-Proto: https, http\r\n", "10.0.0.1", "http"},
		{"10.0.0.1:5", "X-Forwarded-Proto: http\r\nX-Forwarded-Proto: https\r\n", "10.0.0.1", "https"},
		{"[2001:db8:1::5]:5", "X-Forwarded-For: fe80::1%eth0\r\n", "fe80::1", "http"},
		{"[2001:db8:2::5]:5", "X-Forwarded-For: 192.0.2.66\r\n", "2001:db8:2::5", "http"},
	} {
		var q http1.Request
		if err := q.Parse([]byte("GET / HTTP/1.1\r\nHost: x\r\n" + tc.fields + "\r\n")); err != nil {
			t.Fatal(err)
		}
		o := OriginOf(listener.NewPeer(netip.MustParseAddrPort(tc.peer), netip.AddrPort{}), &q, trusted)
		if string(o.Client) != tc.client || o.HTTPS != (tc.secure == "https") {
			t.Errorf("%s with %q: %s, https %v", tc.peer, tc.fields, o.Client, o.HTTPS)
		}
	}
}
