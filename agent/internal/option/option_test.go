package option

import (
	"reflect"
	"strings"
	"testing"
	"time"
)

type block struct {
	Name string `opt:"-"`
	Port int    `opt:"port" rule:"1..65535"`
}

type options struct {
	Mode  string        `opt:"mode,reload" default:"fast" rule:"fast|slow"`
	Wait  time.Duration `opt:"wait,cluster" default:"30m" rule:"1s..1h|0s"`
	Size  int64         `opt:"limits.size" default:"1MiB" rule:"1KiB..7MiB"`
	Words []string      `opt:"words"`
	Count *int          `opt:"count" default:"3" rule:"0..9"`
	Inner struct {
		On bool `opt:"on"`
	} `opt:"inner"`
	Blocks  []block `opt:"block"`
	Derived int
}

func TestFields_namesAndKinds(t *testing.T) {
	t.Parallel()
	var got []string
	for _, f := range Fields(reflect.TypeFor[options]()) {
		name := f.Name
		if f.Reload {
			name += ",reload"
		}
		if f.Cluster {
			name += ",cluster"
		}
		if f.Kind == Labelled {
			name += ",labelled"
		}
		got = append(got, name)
	}
	if want := "mode,reload wait,cluster limits.size words count inner.on block,labelled"; strings.Join(got, " ") != want {
		t.Errorf("options: %s, want %s", strings.Join(got, " "), want)
	}
}

func TestCheck_appliesTheRulesOfTags(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		change func(*options)
		want   string
	}{
		"defaults":         {func(*options) {}, ""},
		"another word":     {func(o *options) { o.Mode = "medium" }, `part.mode = "medium": must be "fast" or "slow"`},
		"zero, if allowed": {func(o *options) { o.Wait = 0 }, ""},
		"too long":         {func(o *options) { o.Wait = 2 * time.Hour }, `part.wait = "2h": must be between 1s and 1h or 0s`},
		"too large":        {func(o *options) { o.Size = 8 << 20 }, `part.limits.size = "8MiB": must be between 1KiB and 7MiB`},
		"pointer":          {func(o *options) { *o.Count = 10 }, "part.count = 10: must be between 0 and 9"},
	} {
		o := New[options]()
		tc.change(&o)
		var got []string
		Check(reflect.ValueOf(o), "part", func(option string, value any, rule string) {
			got = append(got, option+" = "+Text(value)+": "+rule)
		})
		if text := strings.Join(got, "\n"); text != tc.want {
			t.Errorf("%s: got %q, want %q", name, text, tc.want)
		}
	}
}

func TestSet_readsWhatTextWrites(t *testing.T) {
	t.Parallel()
	var o options
	v := reflect.ValueOf(&o).Elem()
	texts := map[string]string{"mode": "slow", "wait": "90s", "limits.size": "2MiB", "words": "a, b", "count": "7", "inner.on": "true"}
	written := map[string]string{"mode": `"slow"`, "wait": `"1m30s"`, "limits.size": `"2MiB"`, "words": `["a","b"]`, "count": "7", "inner.on": "true"}
	for _, f := range Fields(v.Type()) {
		if f.Kind != Attribute {
			continue
		}
		if err := Set(f.In(v), texts[f.Name]); err != nil {
			t.Fatal(f.Name, err)
		}
		if got := Text(f.In(v).Interface()); got != written[f.Name] {
			t.Errorf("%s: %s, want %s", f.Name, got, written[f.Name])
		}
	}
	if err := Set(v.FieldByName("Wait"), "30"); err == nil || !strings.Contains(err.Error(), "add a unit") {
		t.Errorf("a duration without a unit: %v", err)
	}
}

// A password with a slash makes a URL invalid. It must not appear in the error about that.
func TestSecrecy_hidesLogins(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		`"http://127.0.0.1:8080/up"`:                        `"http://127.0.0.1:8080/up"`,
		`"http://ada:Hunter2@127.0.0.1/up"`:                 `"http://hidden@127.0.0.1/up"`,
		`"http://ada:Hunter/2?#@127.0.0.1/up"`:              `"http://hidden@127.0.0.1/up"`,
		`["http://ada:Hun@ter2@a/up","http://b/","c@d.de"]`: `["http://hidden@a/up","http://b/","c@d.de"]`,
	} {
		if got := Secrecy("").Hide(text); got != want {
			t.Errorf("%s is shown as %s, want %s", text, got, want)
		}
	}
}

func TestSecrecy_hidesCredentialsInAnySpelling(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"Token", "api%5Fkey", "%74oken", "a=1;token", "auth[user]", "a=1&x+key"} {
		if got, want := SecretQuery.Hide("/up?"+name+"=Hunter2&page=1"), "/up?"+name+"=hidden&page=1"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
