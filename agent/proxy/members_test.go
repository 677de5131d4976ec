package proxy

import (
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"testing"

	"github.com/rondel-project/rondel/agent/internal/endpoint"
	"github.com/rondel-project/rondel/agent/proxy/balance"
)

// No registration is checked here, as if the name had led elsewhere at that time.
func TestForeignInstance_isAPortOfAMemberOnlyIfItsFilesSaySo(t *testing.T) {
	t.Parallel()
	in := instanceOf(startApp(t, "api", returnsSizedBody), "m2")
	api := netip.MustParseAddrPort(in.Addr)
	in.Addr = net.JoinHostPort("localhost", strconv.Itoa(int(api.Port())))
	own := &endpoint.Own{Members: func(port uint16) []netip.Addr {
		if port != api.Port() {
			return nil
		}
		return []netip.Addr{api.Addr()}
	}}
	r := startRig(t, setup{options: func(o *Options) { o.Own = own }})
	for _, in.NamedElsewhere = range []bool{true, false} {
		r.SetInstances([]balance.Info{in})
		if resp, body := r.request(t, "/", ""); (resp.StatusCode == http.StatusOK) != in.NamedElsewhere {
			t.Errorf("named in its agent's files: %v: %s %s", in.NamedElsewhere, resp.Status, body)
		}
	}
}
