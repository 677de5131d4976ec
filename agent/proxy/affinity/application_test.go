package affinity

import (
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/proxy/route"
)

func FuzzApplicationID(f *testing.F) {
	f.Add("/a;jsessionid=x/b", "sid=y&sid=z", "JSESSIONID=v; Max-Age=0")
	f.Add("/;jsessionid=;;jsessionid", "&=&sid", "JSESSIONID=v; Expires=Thu, 01-Jan-1970 00:00:01 GMT")
	f.Fuzz(func(t *testing.T, path, query, line string) {
		s := &route.Sticky{Learn: "JSESSIONID", LearnPath: "jsessionid", LearnQuery: "sid", LearnHeader: "x-session"}
		v := string(targetID([]byte(path), []byte(query), s))
		if v != "" && !strings.Contains(path, ";jsessionid="+v) && !strings.Contains("&"+query, "&sid="+v) {
			t.Errorf("%q is in neither %q nor %q", v, path, query)
		}
		if strings.ContainsAny(v, "&") && !strings.Contains(path, v) {
			t.Errorf("%q", v)
		}
		if value, gone, ok := setCookie([]byte(line), "JSESSIONID"); ok && !gone && (len(value) == 0 || strings.Contains(string(value), ";")) {
			t.Errorf("%q of %q", value, line)
		}
	})
}
