package config

import (
	"reflect"
	"testing"

	"github.com/rondel-project/rondel/agent/catalog"
	"github.com/rondel-project/rondel/agent/internal/option"
	"github.com/rondel-project/rondel/internal/releasetest"
)

func TestLastRelease_optionsAndDefaults(t *testing.T) {
	t.Parallel()
	// Some defaults are computed, so the values of a minimal configuration count as well.
	minimal := "bootstrap_expect = 3\ndata_dir = \"/var/lib/rondel\"\ninsecure = true\nservice \"shop\" { port = 8080 }\nroute \"shop\" {}\n"
	loaded := mustLoad(t, Options{Paths: []string{write(t, t.TempDir(), "a.hcl", minimal)}}).Runtime
	shop := option.New[service]()
	shop.ServiceRegistration = loaded.Services[0]
	shop.Address = catalog.DefaultAddress(loaded.Network.Advertise.String())
	releasetest.Compare(t, optionFacts(reflect.ValueOf(&file{Runtime: loaded, Services: []service{shop}}).Elem(), ""))
}

// optionFacts describes the options of a block. Of the blocks in it, it takes the first of each
// type, or an empty one.
func optionFacts(block reflect.Value, path string) (facts []string) {
	for _, f := range option.Fields(block.Type()) {
		name, value := option.Join(path, f.Name), f.In(block)
		if f.Reload {
			facts = append(facts, name+" can be reloaded")
		}
		if f.Kind == option.Attribute {
			facts = append(facts, name+" = "+option.Text(value.Interface()))
			continue
		}
		inner := reflect.New(value.Type().Elem()).Elem()
		option.SetDefaults(inner)
		if value.Len() > 0 {
			inner = value.Index(0)
		}
		if f.Kind == option.Labelled {
			name += ".NAME"
		}
		facts = append(facts, optionFacts(inner, name)...)
	}
	return facts
}
