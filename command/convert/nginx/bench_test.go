package nginx

import (
	"testing"
	"time"
)

// BenchmarkConvert converts files of several shapes at two sizes. The metric "growth" is the time for a line
// of the larger file, divided by that for a line of the smaller one. So 1 means that the time is in proportion.
func BenchmarkConvert(b *testing.B) {
	const factor = 4
	server := func(formats ...string) func(int) string {
		return func(n int) string {
			text := "server { root /r; location / { proxy_pass http://app; }\n"
			for _, format := range formats {
				text += repeat(n, format)
			}
			return text + "}"
		}
	}
	for _, shape := range []struct {
		name string
		size int
		file func(n int) string
	}{
		{"names", 2000, server("server_name host%d.test;")},
		{"servers", 200, func(n int) string {
			return repeat(n, "server { server_name host%d.test; root /r/%[1]d; location /admin/ { deny all; } }")
		}},
		{"prefixes", 500, server("location /a%d/ { root /r/%[1]d; }")},
		{"variables", 500, server("location /a%d/ { set $to%[1]d http://app; proxy_pass $to%[1]d; }")},
		{"redirects", 500, server(`rewrite ^/old/%d\.html$ /new/%[1]d permanent;`)},
		{"crawlers", 500, server(`if ($http_user_agent ~ bot%d) { set $bot 1; }`)},
		{"expressions", 100, server(`location ~ ^/a%d/\d+$ { root /r/%[1]d; }`)},
		{"rewrites", 100, server(`rewrite ^/a%d/(\d+)$ /b%[1]d/$1 last;`, "location /b%d/ { deny all; }")},
		{"untranslatable-rewrites", 100, server(`rewrite ^/a%d/(?<!x)(.*) /b%[1]d/$1 last;`, "location /b%d/ { deny all; }")},
		{"left-out-rewrites", 100, server(`rewrite ^/a%d/(?<!x)(.*) /b%[1]d/$1 last;`)},
	} {
		b.Run(shape.name, func(b *testing.B) {
			files := [2]string{shape.file(shape.size), shape.file(factor * shape.size)}
			var spent [2]time.Duration
			for b.Loop() {
				for i, file := range files {
					start := time.Now()
					if _, err := convert("site.conf", file); err != nil {
						b.Fatal(err)
					}
					spent[i] += time.Since(start)
				}
			}
			b.ReportMetric(spent[1].Seconds()/spent[0].Seconds()/factor, "growth")
		})
	}
}
