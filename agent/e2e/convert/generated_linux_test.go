package convert

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/rondel-project/rondel/internal/needtest"
)

func numberIn(t *testing.T, variable, otherwise string) uint64 {
	t.Helper()
	n, err := strconv.ParseUint(cmp.Or(os.Getenv(variable), otherwise), 10, 64)
	if err != nil {
		t.Fatalf("%s: %v", variable, err)
	}
	return n
}

// TestGenerated compares CONVERT_SEEDS generated files, from CONVERT_SEED on. Each may differ if the converter says so.
func TestGenerated(t *testing.T) {
	needtest.Namespaces(t)
	first, count := numberIn(t, "CONVERT_SEED", "1"), numberIn(t, "CONVERT_SEEDS", "20")
	var mu sync.Mutex
	var results []result
	t.Cleanup(func() { fmt.Println(summary(results)) })
	for seed := first; seed < first+count; seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			t.Parallel()
			job := generateSite(seed)
			r := compare(t, job)
			mu.Lock()
			defer mu.Unlock()
			results = append(results, r)
			text := string(job.Site)
			for _, name := range slices.Sorted(maps.Keys(job.Includes)) {
				text += "# " + name + "\n" + job.Includes[name]
			}
			if count == 1 {
				text += r.Output
			}
			switch {
			case r.Verdict != same && r.Verdict != reported:
				t.Errorf("%s\n%s", r, text)
			case count == 1:
				fmt.Printf("%s\n%s", r, text)
			default:
				t.Logf("%s\n%s", r.Verdict, strings.Join(r.Messages, "\n"))
			}
		})
	}
}
