package route

import (
	"net/netip"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/internal/option"
	"github.com/rondel-project/rondel/agent/mesh/member"
)

// An agent ignores a whole route with an option that it does not know.
func TestTags_everyNewOptionNamesItsProtocol(t *testing.T) {
	t.Parallel()
	protocol2 := strings.Fields(`host path service balance hash_on hash_fallback hash_balance_factor prefer mode redirect_to
		sticky.cookie sticky.follow sticky.strict sticky.learn sticky.learn_path sticky.learn_query sticky.learn_header
		sticky.same_site sticky.secure sticky.http_only sticky.path sticky.domain sticky.max_age
		retry.attempts retry.on retry.within retry.body queue.length queue.timeout
		outlier.failures outlier.statuses outlier.eject_for outlier.max_eject outlier.max_percent
		timeouts.connect timeouts.send timeouts.response timeouts.tunnel limits.request_body`)
	newer := OptionsBeyond(member.Protocol2)
	for _, f := range option.Fields(reflect.TypeFor[Route]()) {
		if slices.Contains(protocol2, f.Name) == slices.Contains(newer, f.Name) {
			t.Errorf("%s: exactly the options after protocol 2 need the tag since", f.Name)
		}
		if since, _ := strconv.Atoi(f.Tag.Get("since")); since > int(member.NewestProtocol) {
			t.Errorf("%s: there is no protocol %d", f.Name, since)
		}
		if path := f.Tag.Get("path"); path != "" && path != "cleans" && path != "protects" {
			t.Errorf("%s: the tag path:%q means nothing", f.Name, path)
		}
	}
}

func TestTags_sayWhatARouteDoesToItsPath(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		change func(*Route)
		want   [3]bool // any spelling, protects, restricts
	}{
		"empty options": {func(r *Route) { r.Allow, r.Headers.Request = []netip.Prefix{}, option.Map{} }, [3]bool{}},
		"buffer":        {func(r *Route) { r.Buffer = 1 }, [3]bool{}},
		"files":         {func(r *Route) { r.Files.Root = "/srv" }, [3]bool{true}},
		"headers":       {func(r *Route) { r.Headers.Cookies = "Secure" }, [3]bool{true}},
		"strip_prefix":  {stripped, [3]bool{true}},
		"redirect":      {func(r *Route) { r.Respond.Status = 301 }, [3]bool{true, true}},
		"error":         {func(r *Route) { r.Respond.Status = 404 }, [3]bool{true, true, true}},
		"rate_limit":    {func(r *Route) { r.RateLimit.Requests = 1 }, [3]bool{true, true, true}},
		"allow":         {officeOnly, [3]bool{true, true, true}},
	} {
		r := routeAt("a", "", "/", tc.change)
		if got := [3]bool{r.MatchesAnySpelling(), r.Protects(), r.Restricts()}; got != tc.want {
			t.Errorf("%s: got %v, want %v", name, got, tc.want)
		}
	}
}
