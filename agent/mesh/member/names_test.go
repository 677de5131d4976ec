package member

import "testing"

func TestCompareNames_numbersByValue(t *testing.T) {
	t.Parallel()
	want := []string{
		"", "10.0.0.9:8702", "10.0.0.10:8702", "shop", "shop-2", "shop-2b", "shop-10", "web-a", "web01", "web1", "web2", "web10", "web010-a", "web10-a",
		"x99999999999999999999", "x100000000000000000000",
	}
	for i, a := range want {
		for j, b := range want {
			if got := CompareNames(a, b); got != min(1, max(-1, i-j)) {
				t.Errorf("%q compared with %q is %d", a, b, got)
			}
		}
	}
}
