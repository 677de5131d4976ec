package outcomes

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/mesh/member"
)

// site has a proxy and an instance of one service on each machine.
type site struct {
	windows   []Window
	totals    map[[2]int]Counts // by proxy and instance; instance -1 has the proxy's own errors
	published [][]Row
}

func id(i int) member.ID { return member.ID(fmt.Sprint("m", i)) }

// run sends some requests a second from each proxy to each instance, and returns the faults of the last second and of all.
func run(machines, rate, seconds int, status func(proxy, instance, second int) int) (last string, ever bool) {
	s := site{windows: make([]Window, machines), totals: map[[2]int]Counts{}, published: make([][]Row, machines)}
	for second := range seconds {
		for p := range machines {
			rows := []Row{{Subject: Subject{Member: id(p)}}}
			for i := range machines {
				for range rate {
					s.count(p, i, status(p, i, second))
				}
				rows = append(rows, Row{Subject{"shop", id(i), "shop"}, s.totals[[2]int{p, i}]})
				rows[0].Counts = rows[0].Plus(s.totals[[2]int{p, i}])
			}
			rows[0].Counts = rows[0].Plus(s.totals[[2]int{p, -1}])
			s.windows[p].Add(rows)
			s.published[p] = s.windows[p].Publish(id(p), slices.Concat(s.published...))
		}
		var texts []string
		for _, f := range Judge(slices.Concat(s.published...)) {
			texts = append(texts, f.Service+"@"+string(f.Member)+map[bool]string{true: " down"}[f.IsDown()]+map[bool]string{true: " 4xx"}[f.Rejected])
		}
		last, ever = strings.Join(texts, ", "), ever || len(texts) > 0
	}
	return last, ever
}

// count takes a status. 0 is an error of the proxy itself.
func (s *site) count(proxy, instance, status int) {
	one := Counts{Requests: 1}
	switch {
	case status == 0:
		instance, one.Failed = -1, 1
	case status >= 500:
		one.Failed = 1
	case status >= 400:
		one.Rejected = 1
	}
	s.totals[[2]int{proxy, instance}] = s.totals[[2]int{proxy, instance}].Plus(one)
}

func TestJudge_namesTheSmallestCause(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	when := func(bad bool, status int) int {
		if bad {
			return status
		}
		return 200
	}
	for name, c := range map[string]struct {
		status func(proxy, instance, second int) int
		want   string
	}{
		"all is well":             {func(_, _, _ int) int { return 200 }, ""},
		"one instance":            {func(_, i, _ int) int { return when(i == 1, 500) }, "shop@m1"},
		"a tenth of one":          {func(_, i, _ int) int { return when(i == 1 && random.IntN(10) == 0, 500) }, "shop@m1"},
		"two instances":           {func(_, i, _ int) int { return when(i < 2, 500) }, "shop@m0, shop@m1"},
		"one lacks its files":     {func(_, i, _ int) int { return when(i == 2, 404) }, "shop@m2 4xx"},
		"scanners":                {func(_, _, _ int) int { return when(random.IntN(3) > 0, 404) }, ""},
		"one proxy":               {func(p, _, _ int) int { return when(p == 3, 0) }, "@m3"},
		"a third of all":          {func(_, _, _ int) int { return when(random.IntN(3) == 0, 500) }, "shop@"},
		"all instances":           {func(_, _, _ int) int { return 502 }, "@ down, shop@ down"},
		"no instance is there":    {func(_, _, _ int) int { return 0 }, "@ down"},
		"all have just recovered": {func(_, _, second int) int { return when(second < Steps+6, 502) }, ""},
		"instances are just back": {func(_, _, second int) int { return when(second < Steps+6, 0) }, ""},
		"it has recovered":        {func(_, i, second int) int { return when(i == 1 && second < 5, 500) }, ""},
	} {
		if got, _ := run(4, 5, Steps+7, c.status); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestJudge_rareErrorsBlameNobody(t *testing.T) {
	random := rand.New(rand.NewPCG(3, 4))
	for _, rate := range []int{1, 20} {
		if _, ever := run(3, rate, 1000, func(_, _, _ int) int { return 200 + 300*oneIf(random.IntN(200) == 0) }); ever {
			t.Errorf("a fault at %d requests a second", 9*rate)
		}
	}
}
