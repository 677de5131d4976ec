package access

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/hcl/v2/hclsyntax"

	product "github.com/rondel-project/rondel/agent/proxy/route"
)

// notGenerated are the options of a route that generated sites lack, each with all options below it.
var notGenerated = map[string][]string{
	"they choose an instance of the service, or limit a request": {
		"balance", "hash_on", "hash_fallback", "hash_balance_factor", "prefer", "mode", "redirect_to", "sticky", "retry", "queue", "outlier",
		"timeouts", "limits", "buffer",
	},
	"they change headers or a body, and no path": {
		"headers", "files.max_age", "files.headers", "respond.body", "basic_auth.realm", "forward_auth.headers", "forward_auth.request_headers",
		"forward_auth.sign_in",
	},
	"they say how a rule decides, and not where it applies": {"forward_auth.timeout", "rate_limit.burst", "rate_limit.cluster"},
	"no rule applies to their files":                        {"error_page", "files.accel_redirect"},
	"the operator's variables replace the proxy's choice":   {"fastcgi.params"},
	"the test has no HTTPS":                                 {"when.scheme"},
}

// A new option may be a new way past a rule.
func TestGenerator_knowsEachOptionOfARoute(t *testing.T) {
	generated := map[string]bool{}
	for seed := range uint64(200) {
		for _, b := range parseBlocks(t, generateSite(t, seed).config()) {
			addOptions(generated, "", b.Body)
		}
	}
	var excused []string
	for _, names := range notGenerated {
		excused = append(excused, names...)
	}
	for _, name := range optionsOf(reflect.TypeFor[product.Route](), "") {
		isExcused := slices.ContainsFunc(excused, func(prefix string) bool { return strings.HasPrefix(name+".", prefix+".") })
		if !generated[name] && !isExcused {
			t.Errorf("no generated site has %s: add it to the generator and the model, or with a reason to notGenerated", name)
		}
	}
}

func addOptions(names map[string]bool, prefix string, body *hclsyntax.Body) {
	for name := range body.Attributes {
		names[prefix+name] = true
	}
	for _, b := range body.Blocks {
		addOptions(names, prefix+b.Type+".", b.Body)
	}
}

// optionsOf returns the names in the tags of a struct.
func optionsOf(t reflect.Type, prefix string) (names []string) {
	for field := range t.Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("opt"), ",")
		if name == "" || name == "-" {
			continue
		}
		var inner []string
		if field.Type.Kind() == reflect.Struct {
			inner = optionsOf(field.Type, prefix+name+".")
		}
		if names = append(names, inner...); inner == nil {
			names = append(names, prefix+name)
		}
	}
	return names
}
