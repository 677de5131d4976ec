package route

import (
	"fmt"
	"net/netip"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/internal/option"
	"github.com/rondel-project/rondel/agent/mesh/member"
)

// An agent ignores a whole route with an option that it does not know.
func TestTags_everyNewOptionNamesItsProtocol(t *testing.T) {
	t.Parallel()
	released, err := os.ReadFile("../../config/testdata/release.txt")
	if err != nil {
		t.Fatal(err)
	}
	newer := OptionsBeyond(member.OldestProtocol)
	for _, f := range option.Fields(reflect.TypeFor[Route]()) {
		if !strings.Contains(string(released), "\nroute.NAME."+f.Name+" = ") && !slices.Contains(newer, f.Name) {
			t.Errorf("%s: an option that the last release lacks needs the tag since", f.Name)
		}
		if since := f.Tag.Get("since"); since != "" && since != fmt.Sprint(member.NewestProtocol) {
			t.Errorf("%s: the tag since must name protocol %d, or go", f.Name, member.NewestProtocol)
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
		"clean_path":    {func(r *Route) { r.CleanPath = true }, [3]bool{true}},
		"any_spelling":  {func(r *Route) { r.AnySpelling = true }, [3]bool{true}},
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
