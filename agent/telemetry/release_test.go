package telemetry

import (
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/rondel-project/rondel/internal/releasetest"
)

// The labels of a metric count as a whole: one more changes what aggregations and joins return.
func TestLastRelease_metrics(t *testing.T) {
	t.Parallel()
	var all Sources
	for _, source := range reflect.ValueOf(&all).Elem().Fields() {
		if source.Kind() == reflect.Func {
			source.Set(reflect.MakeFunc(source.Type(), nil)) // describing a metric does not read it
		}
	}
	m := New()
	if err := m.Watch(all); err != nil {
		t.Fatal(err)
	}
	descriptions := make(chan *prometheus.Desc)
	go func() {
		defer close(descriptions)
		m.registry.Describe(descriptions)
	}()
	ours := regexp.MustCompile(`fqName: "(rondel_\w+)".*variableLabels: \{(.*?)\}`)
	var facts []string
	for d := range descriptions {
		if metric := ours.FindStringSubmatch(d.String()); metric != nil {
			labels := slices.Sorted(strings.SplitSeq(metric[2], ","))
			facts = append(facts, metric[1]+"{"+strings.Join(labels, ",")+"}")
		}
	}
	releasetest.Compare(t, facts)
}
