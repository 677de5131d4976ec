package nginx

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/command/convert/nginxconf"
)

// valuesIn lists all that can be reached from a value, without looking into patterns.
func valuesIn(v reflect.Value, at string, seen map[uintptr]bool) (list []string) {
	switch v.Kind() {
	case reflect.Pointer:
		list = []string{fmt.Sprint(at, "=", v.Pointer())}
		if !v.IsNil() && !seen[v.Pointer()] && v.Type().Elem().Name() != "Pattern" {
			seen[v.Pointer()] = true
			list = append(list, valuesIn(v.Elem(), fmt.Sprint(v.Type(), v.Pointer()), seen)...)
		}
	case reflect.Struct:
		for field, value := range v.Fields() {
			list = append(list, valuesIn(value, at+"."+field.Name, seen)...)
		}
	case reflect.Slice:
		for i := range v.Len() {
			list = append(list, valuesIn(v.Index(i), fmt.Sprint(at, "[", i, "]"), seen)...)
		}
	case reflect.Map:
		for key, value := range v.Seq2() {
			name := fmt.Sprint(key)
			if key.Kind() == reflect.Pointer {
				name = fmt.Sprint(key.Pointer())
			}
			list = append(list, valuesIn(value, at+"["+name+"]", seen)...)
		}
	default:
		list = []string{fmt.Sprint(at, "=", v)}
	}
	return list
}

func TestConvert_changesNothingThatWasRead(t *testing.T) {
	t.Parallel()
	names, _ := filepath.Glob("testdata/*.conf")
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		file, err := nginxconf.Read(name, text, noFiles{})
		if err != nil {
			t.Fatal(err)
		}
		c, err := newConverter(file)
		if err != nil {
			t.Fatal(err)
		}
		values := func() []string {
			return slices.Sorted(slices.Values(valuesIn(reflect.ValueOf(c.site), "site", map[uintptr]bool{})))
		}
		before := values()
		c.addSites(c.site.Listeners)
		if after := values(); !slices.Equal(before, after) {
			changed := slices.DeleteFunc(after, func(value string) bool { return slices.Contains(before, value) })
			t.Errorf("%s: %s", name, strings.Join(changed, "\n"))
		}
	}
}
