package config

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rondel-project/rondel/agent/datadir"
)

// TestLoad_sameVerdictEverywhere checks every duration and size option with one table of
// values, written in HCL, in JSON, as a flag and in the environment.
func TestLoad_sameVerdictEverywhere(t *testing.T) {
	t.Parallel()
	const unit, duration, size = "add a unit", "write numbers with the units y, w, d, h, m, s or ms", "write a number with the unit"
	// bare marks values that files can contain without quotes; a flag has the same text.
	type verdict struct {
		bare bool
		text string
		rule string // part of the problem; "": accepted
	}
	durations := []verdict{
		{false, "30s", ""}, {false, "1m30s", ""}, {true, "30", unit}, {false, "30", unit}, {true, "1e9", unit}, {false, "1e9", unit},
		{false, "30 s", ""}, {false, "1mo", duration}, {false, "", "write a number"}, {false, "NaN", duration},
		{false, "-1s", "negative"}, {false, "999999h", "at most"}, {true, "true", duration},
	}
	sizes := []verdict{
		{false, "1MiB", ""}, {true, "1048576", unit}, {false, "1048576", unit}, {false, "1 MiB", ""}, {false, "", "write a number"},
		{false, "-1B", "negative"}, {false, "9999TiB", "at most"}, {true, "true", size},
	}
	memory := []verdict{
		{false, "25%", ""}, {false, "4GiB", ""}, {false, "0%", "1% to 75%"}, {false, "76%", "1% to 75%"}, {false, "-5%", "1% to 75%"}, {false, "2.5%", "1% to 75%"},
		{false, "1MiB", "16MiB or more"}, {true, "25", "16MiB or more"}, {false, "", "16MiB or more"},
	}
	for option, verdicts := range map[string][]verdict{
		"session.max_memory": memory,
		"session.ttl":        durations, "session.max_age": durations, "ring.reap_after": durations, "ring.stall_timeout": durations, "session.max_size": sizes,
	} {
		section, name, _ := strings.Cut(option, ".")
		for _, v := range verdicts {
			literal := strconv.Quote(v.text)
			if v.bare {
				literal = v.text
			}
			// The other option of the pair must not cause the problem.
			rest := ""
			if option == "session.max_age" {
				rest = `ttl = "10s"`
			}
			dir := t.TempDir()
			ways := map[string]Options{
				"HCL":         {Paths: []string{write(t, dir, "a.hcl", fmt.Sprintf("%s {\n %s = %s\n %s\n}", section, name, literal, rest))}},
				"JSON":        {Paths: []string{write(t, dir, "a.json", fmt.Sprintf(`{"%s":{"%s":%s}}`, section, name, literal))}},
				"flag":        {Flags: []Setting{{option, v.text, "-x"}}},
				"environment": {Environ: []string{EnvName(option) + "=" + v.text}},
			}
			for way, o := range ways {
				o.Host = testHost()
				o.Flags = append(o.Flags, devFlag())
				if rest != "" && way != "HCL" {
					o.Flags = append(o.Flags, Setting{"session.ttl", "10s", "-ttl"})
				}
				_, err := Load(o)
				switch {
				case v.rule == "" && err != nil:
					t.Errorf("%s %s = %s: refused: %v", way, option, literal, err)
				case v.rule != "" && (err == nil || !strings.Contains(err.Error(), v.rule)):
					t.Errorf("%s %s = %s: %v, want a problem with %q", way, option, literal, err, v.rule)
				}
			}
		}
	}
}

func TestLoad_nullIsRefused(t *testing.T) {
	t.Parallel()
	for name, text := range map[string]string{"a.hcl": "session {\n ttl = null\n}", "a.json": "{\"session\":{\n\"ttl\":null}}"} {
		problems := mustFail(t, Options{Paths: []string{write(t, t.TempDir(), name, text)}, Flags: []Setting{devFlag()}})
		if len(problems) != 1 || problems[0].Line != 2 || !strings.Contains(problems[0].Rule, "null") {
			t.Errorf("%s: %v", name, problems)
		}
	}
}

func TestLoad_reportsEverythingAtOnce(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	hcl := write(t, dir, "a.hcl", `data_dir = "/nonexistent/x"
sesion { ttl = "1m" }
session {
  ttl = 30
  tttl = "1m"
  max_size = "1PB"
}
bootstrap_expect = "many"
route "shop" {
  balance = "robin"
  sticky {
    cookie = "a b"
  }
}
proxy { trusted_proxies = ["10.0.0.0/33"] }
secret = ["c2hvcnQ="]
replicas = 3`)
	json := write(t, dir, "b.json", `{
  "redis": {"address": "port 8703"},
  "service": {"shop": {"port": 99999}}
}`)
	broken := write(t, dir, "c.hcl", "node_name = \n")
	problems := mustFail(t, Options{
		Paths:   []string{hcl, json, broken, dir + "/none.hcl"},
		Flags:   []Setting{{"profile", "moon", "-profile"}},
		Environ: []string{"RONDEL_LOG_JSON=perhaps"},
	})
	text := problems.Error()
	for _, want := range []string{
		hcl + ":2: sesion: Unsupported block type",
		hcl + `:4: session.ttl = 30: add a unit`,
		hcl + ":5: session.tttl: Unsupported argument",
		hcl + `:17: replicas: Unsupported argument: An argument named "replicas" is not expected here. Did you mean session.replicas?`,
		hcl + `:6: session.max_size = "1PB": write a number with the unit`,
		hcl + `:8: bootstrap_expect = "many": must be a whole number`,
		hcl + `:10: route.shop.balance = "robin": must be "round_robin"`,
		hcl + `:12: route.shop.sticky.cookie = "a b": must be a cookie name`,
		hcl + `:15: proxy.trusted_proxies = "10.0.0.0/33": must be an address`,
		hcl + `:16: secret = (hidden): must be 16 to 64 random bytes`,
		json + `:2: redis.address = "port 8703": must be ":PORT"`,
		json + `:3: service.shop.port = 99999: must be between`,
		broken + ":1: ",
		dir + "/none.hcl: cannot be read: no such file",
		`flag -profile: profile = "moon": must be "lan", "wan" or "local"`,
		`environment RONDEL_LOG_JSON: log_json = "perhaps": must be true or false`,
	} {
		if !strings.Contains(text, want) {
			t.Errorf("no line with %q", want)
		}
	}
	if t.Failed() {
		t.Logf("problems:\n%s", text)
	}
	if strings.Contains(text, "c2hvcnQ") {
		t.Error("the secret is shown")
	}
}

// An error in a JSON file is one problem, with the line that must be changed.
func TestLoad_jsonFault(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"{\n \"dev\": true\n\n \"data_dir\": \"/x\"\n}":    ":2: is not JSON: a comma is missing after the last value in this line",
		"{\n \"join\": [\"a\"\n \"b\"],\n \"dev\": true\n": ":2: is not JSON: a comma is missing after the last value in this line",
		"{\n \"dev\": true\n}\n\nmore\n":                   ":5: is not JSON: there is text after the document's closing brace",
		"{\n \"dev\": true\n}\n}":                          ":4: is not JSON: there is text after",
		"{}\r\n{}\r\n":                                     ":2: is not JSON: there is text after",
		"{}\n\x00":                                         ":2: is not JSON: there is text after",
		"{}\n;":                                            ":2: is not JSON: there is text after",
		"{\n // why\n \"dev\": true\n}":                    ":2: is not JSON: invalid character '/' looking for beginning of object key string; JSON has no comments",
		"{\n\n dev: true\n}":                               ":3: is not JSON: invalid character 'd'",
		"{\n \"join\": [\"a\"\n}":                          ":3: is not JSON: invalid character '}'",
		"{\n \"dev\": true,\n\n}":                          ":2: is not JSON: remove the last comma",
		"{\n \"dev\": true\n":                              ":2: is not JSON: unexpected end of JSON input",
		"{\n \"encrypt\": \"secret\"\n \"service\": {\"a\": {}}\n}": ":2: is not JSON: a comma",
	} {
		problems := mustFail(t, Options{Paths: []string{write(t, t.TempDir(), "a.json", text)}, Flags: []Setting{devFlag()}})
		if len(problems) != 1 || !strings.Contains(problems.Error(), want) || strings.Contains(problems.Error(), "secret") {
			t.Errorf("%s: %v, want %q", text, problems, want)
		}
	}
}

// One mistake causes one problem, with the place that must be changed.
func TestLoad_oneProblem(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	ttl := write(t, dir, "a.hcl", `session { ttl = "48h" }`)
	for _, tc := range []struct {
		paths []string
		want  string
	}{
		{[]string{ttl, write(t, dir, "b.hcl", `session { replicas = 1 }`)}, ttl + `:1: session.ttl = "48h": must not be above session.max_age, 24h`},
		{[]string{write(t, dir, "typo.hcl", `service "shop" { prot = 8080 }`)}, ":1: service.shop.prot: Unsupported argument"},
		{[]string{write(t, dir, "port.hcl", `service "shop" {}`)}, ":1: service.shop.port: is missing"},
		{[]string{dir + "/none.hcl"}, "none.hcl: cannot be read: no such file"},
	} {
		problems := mustFail(t, Options{Paths: tc.paths, Flags: []Setting{devFlag()}})
		if len(problems) != 1 || !strings.Contains(problems[0].Error(), tc.want) {
			t.Errorf("%v, want %q", problems, tc.want)
		}
	}
}

// Probable mistakes cause warnings.
func TestLoad_warnings(t *testing.T) {
	t.Parallel()
	empty := t.TempDir()
	write(t, empty, "rondel.conf", "dev = true")
	for want, o := range map[string]Options{
		empty + ": contains no configuration":     {Paths: []string{empty}, Flags: []Setting{devFlag()}},
		"agents join at the port of gossip, 8701": {Flags: []Setting{{"data_dir", t.TempDir(), "-data-dir"}, {"retry_join", "10.0.0.11:8700", "-retry-join"}, {"bind", "127.0.0.1", "-bind"}}},
	} {
		if out := mustLoad(t, o); !strings.Contains(out.Warnings.Error(), want) {
			t.Errorf("%v, want %q", out.Warnings, want)
		}
	}
}

func TestLoad_blockTwiceInOneFile(t *testing.T) {
	t.Parallel()
	path := write(t, t.TempDir(), "a.hcl", "session {}\nservice \"a\" { port = 1 }\nsession {}\nservice \"a\" { port = 2 }")
	problems := mustFail(t, Options{Paths: []string{path}, Flags: []Setting{devFlag()}})
	if len(problems) != 2 || problems[0].Line != 3 || problems[1].Line != 4 {
		t.Errorf("problems = %v", problems)
	}
}

func TestRoute_rules(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]string{
		``:                 "",
		`balance = "hash"`: "route.shop.hash_on",
		`hash_on = "path"`: "has no effect",
		"balance = \"hash\"\nhash_on = \"header:a b\"": "must be header:NAME",
		"balance = \"hash\"\nhash_on = \"client_ip\"":  "",
		"balance = \"hash\"\nhash_on = \"sessions\"":   "must be header:NAME",
		`hash_fallback = "hash"`:                       `must be "round_robin"`,
		`prefer = "zone"`:                              "",
		`prefer = "rack"`:                              `must be "any", "local" or "zone"`,
		`hash_balance_factor = 100`:                    "between 101 and 1000",
		`hash_balance_factor = 0`:                      "",
		`queue { length = -1 }`:                        "must be between",
		`queue { length = 0 }`:                         "",
		`queue { timeout = "0s" }`:                     "must be between",
		`outlier { failures = -1 }`:                    "must be between",
		`outlier { failures = 0 }`:                     "",
		`outlier { statuses = ["200"] }`:               "must be an error status",
		`outlier { statuses = ["503"] }`:               "",
		`outlier { eject_for = "1h" }`:                 "must not be below eject_for",
		`outlier { max_percent = 101 }`:                "must be between",
		`host = "https://x"`:                           "without scheme",
		`path = "shop"`:                                "must start with a slash",
		`path = "/a?b"`:                                "must start with a slash",
		`mode = "tunnel"`:                              `must be "proxy"`,
		`sticky { cookie = "a.b" }`:                    "",
		`sticky { cookie = "a=b" }`:                    "cookie name",
		`sticky { cookie = "ä" }`:                      "cookie name",
		`sticky { cookie = "" }`:                       "cookie name",
		`sticky { cookie = "__Host-lb" }`:              `needs secure = "on"`,
		`sticky { learn = "RONDEL" }`:                  "must differ",
		`sticky { learn_path = "jsessionid" }`:         "",
		`sticky { learn_path = ";jsessionid" }`:        "parameter's name alone",
		`sticky { learn_query = "a&b" }`:               "parameter's name alone",
		`sticky { learn_header = "X-Session" }`:        "",
		`sticky { learn_header = "X Session" }`:        "a header's name",
		`sticky { learn_header = "Cookie" }`:           "use learn for a cookie",
		`sticky { learn_header = "Rondel-Session" }`:   "has another meaning",
		`mode = "redirect"`:                            "",
		`redirect_to = "https://{member}.example.com"`: "has no effect",
		"mode = \"redirect\"\nredirect_to = \"https://{member}.example.com:8443\"":                     "",
		"mode = \"redirect\"\nredirect_to = \"https://{address}:{port}\"":                              "which does not support https",
		"mode = \"redirect\"\nredirect_to = \"https://{address}:8443\"":                                "",
		"mode = \"redirect\"\nredirect_to = \"https://{member}.example.com/\"":                         "a scheme and a host",
		"mode = \"redirect\"\nredirect_to = \"{member}.example.com\"":                                  "a scheme and a host",
		"mode = \"redirect\"\nredirect_to = \"https://{host}\"":                                        "a scheme and a host",
		"mode = \"redirect\"\nredirect_to = \"https://u:p@{member}\"":                                  "a scheme and a host",
		"mode = \"redirect\"\nredirect_to = \"https://shop.example.com\"":                              "the same for all members",
		"mode = \"redirect\"\nsticky { secure = \"on\" }":                                              "must be https",
		"mode = \"redirect\"\nredirect_to = \"https://{member}.a.com\"\nsticky { domain = \"b.com\" }": "in the cookie's domain",
		"mode = \"redirect\"\nredirect_to = \"https://{member}.a.com\"\nsticky { domain = \"a.com\" }": "",
		`sticky { strict = true }`:               "",
		`sticky { strict = "maybe" }`:            "strict",
		`sticky { same_site = "none" }`:          `needs secure = "on"`,
		`sticky { same_site = "strict" }`:        "",
		`sticky { same_site = "maybe" }`:         `must be "Lax"`,
		`sticky { max_age = "1ms" }`:             "must be between",
		`retry { attempts = 0 }`:                 "must be between",
		`retry { on = ["always"] }`:              `must be "connect"`,
		`retry { on = ["200"] }`:                 `must be "connect"`,
		`retry { on = ["5030"] }`:                `must be "connect"`,
		`retry { on = ["503"] }`:                 `needs "idempotent" or "keyed"`,
		`retry { on = ["keyed", "503", "503"] }`: "",
		`retry { within = "1ms" }`:               "must be between",
		`retry { body = "17MiB" }`:               "must be between",
		`retry { body = "0B" }`:                  "",
	} {
		wantProblem(t, "route \"shop\" {\n"+body+"\n}", want)
	}
}

// A new service does not get the visitors of another because of the order of files: neither at a
// reload nor at the next start.
func TestKeepDefaultService(t *testing.T) {
	t.Parallel()
	const shop, blog = "service \"shop\" { port = 1 }\n", "service \"blog\" { port = 2 }\n"
	dir := t.TempDir()
	write(t, dir, datadir.Default, "shop\n")
	for text, want := range map[string]string{
		shop + blog:                     "shop",
		blog + shop:                     "shop",
		blog:                            "blog", // the shop has gone
		blog + shop + `route "blog" {}`: "blog",
		blog + shop + "route \"x\" {\nservice = \"blog\"\n}": "blog",
	} {
		out := mustLoad(t, Options{Paths: []string{write(t, t.TempDir(), "a.hcl", text)}, Flags: []Setting{{Option: "data_dir", Value: dir}, {Option: "bind", Value: "127.0.0.1"}}})
		if with, problems := out.Runtime.With([]Entry{{Kind: KindSession, Name: GlobalName, Options: []byte(`{"ttl": "1h"}`)}}); len(problems) > 0 || with.Routes[0].Service != want {
			t.Errorf("%q: requests go to %s after a change of the shared configuration: %v", text, with.Routes[0].Service, problems)
		}
		if got := out.Runtime.Routes[0].Service; got != want {
			t.Errorf("%q: requests go to %s", text, got)
		}
	}
}

// A route in the shared configuration is as good as one in a file.
func TestUnrouted_countsEntries(t *testing.T) {
	t.Parallel()
	text := "service \"shop\" { port = 1 }\nservice \"blog\" { port = 2 }\nroute \"shop\" {}\n"
	out := mustLoad(t, Options{Paths: []string{write(t, t.TempDir(), "a.hcl", text)}, Flags: []Setting{devFlag()}})
	with, problems := out.Runtime.With([]Entry{{Kind: KindRoute, Name: "blog", Options: []byte(`{"host": "blog.example.com"}`)}})
	if before, after := out.Runtime.Unrouted(), with.Unrouted(); len(before) != 1 || len(after) > 0 || len(problems) > 0 {
		t.Errorf("%d services without a route, then %v; %v", len(before), after, problems)
	}
}

// Without a route, the first service gets all requests, and the agent warns if there are others.
func TestRoute_ofServices(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		text    string
		routes  []string // the services that have an instance
		warning string
	}{
		"one service":         {"service \"shop\" { port = 1 }", []string{"shop"}, ""},
		"two instances of it": {"service \"a\" {\nname = \"shop\"\nport = 1\n}\nservice \"b\" {\nname = \"shop\"\nport = 2\n}", []string{"shop"}, ""},
		"two services": {"service \"shop\" { port = 1 }\nservice \"blog\" { port = 2 }", []string{"shop"},
			`:2: service.blog: gets no requests without a route: write one here, as in route "blog" { host = "blog.example.com" }, or for all machines with ` + "`rondel config write`; shop, which gets all requests until then, needs one as well"},
		"two, one of them routed": {"service \"shop\" { port = 1 }\nservice \"blog\" { port = 2 }\nroute \"shop\" {}", []string{"shop"},
			":2: service.blog: gets no requests"},
		"two without a proxy":        {"service \"shop\" { port = 1 }\nservice \"blog\" { port = 2 }\nproxy { http = \"\" }", []string{"shop"}, ""},
		"none":                       {"", nil, ""},
		"a route to another agent's": {"route \"shop\" {}", []string{"shop"}, ""},
		"a route to a wrong name": {"service \"shop\" { port = 1 }\nroute \"shop\" { host = \"a.b\" }\nroute \"all\" {\nservice = \"shp\"\n}", []string{"shp", "shop"},
			`:4: route.all.service = "shp": is not the name of a service in this configuration`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			out := mustLoad(t, Options{Paths: []string{write(t, t.TempDir(), "a.hcl", tc.text)}, Flags: []Setting{devFlag()}})
			var routes []string
			for _, r := range out.Runtime.Routes {
				routes = append(routes, r.Service)
			}
			if !slices.Equal(routes, tc.routes) {
				t.Errorf("routes to %v, want %v", routes, tc.routes)
			}
			if got := out.Warnings.Error(); !strings.Contains(got, tc.warning) || (got == "") != (tc.warning == "") {
				t.Errorf("warnings %q, want %q", got, tc.warning)
			}
		})
	}
}

func TestRoute_twoForTheSameRequests(t *testing.T) {
	t.Parallel()
	path := write(t, t.TempDir(), "a.hcl", "route \"a\" {}\nroute \"b\" {}")
	if problems := mustFail(t, Options{Paths: []string{path}, Flags: []Setting{devFlag()}}); problems[0].Line != 2 {
		t.Errorf("problems = %v", problems)
	}
}

func TestService_rules(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]string{
		`port = 80`:                    "",
		``:                             "service.shop.port: is missing",
		"port = 80\naddress = \"a:1\"": "without a port",
		"port = 80\naddress = \"::\"":  "must be one address",
		"port = 80\nname = \"" + strings.Repeat("x", 64) + "\"": "1 to 63",
		"port = 80\ncheck {}":                                            "exactly one of",
		"port = 80\ncheck {\nhttp = \"/\"\ntcp = \":1\"\n}":              "exactly one of",
		"port = 80\ncheck { http = \"health\" }":                         "must be a path",
		"port = 80\ncheck { tcp = \"x\" }":                               "must be \":PORT\"",
		"port = 80\ncheck { ttl = \"10s\" }":                             "",
		"port = 80\ncheck {\ntcp = \":1\"\ninterval = \"500ms\"\n}":      "",
		"port = 80\ncheck {\nhttp = \"/\"\nhealthy = \"200-199\"\n}":     "must be statuses",
		"port = 80\ncheck {\nhttp = \"/\"\nhealthy = \"200-299,401\"\n}": "",
		"port = 80\ncheck {\nhttp = \"/\"\nwarning = \"\"\n}":            "must be statuses",
		"port = 80\ncheck {\nhttp = \"/\"\nmethod = \"get\"\n}":          "must be a method",
		"port = 80\ncheck {\nhttp = \"/\"\nscheme = \"h2\"\n}":           `must be "http"`,
		"port = 80\ncheck {\nhttp = \"/\"\nhost = \"a b\"\n}":            "Host header",
		"port = 80\ncheck {\nhttp = \"/\"\nrise = 0\n}":                  "must be between",
		"port = 80\ncheck {\nhttp = \"/\"\nfall = 101\n}":                "must be between",
		"port = 80\ncheck {\nhttp = \"/\"\nbody_limit = \"0B\"\n}":       "must be between",
		"port = 80\ncheck {\ntcp = \":1\"\n}\ncheck { http = \"bad\" }":  "service.shop.check[2].http",
		"port = 80\nsend_proxy = \"v1\"":                                 "",
		"port = 80\nsend_proxy = \"v3\"":                                 `:3: service.shop.send_proxy = "v3": must be "v1" or "v2"`,
		"port = 80\nprotocol = \"https\"\nsend_proxy = \"v2\"":           "",
		"port = 80\nprotocol = \"h2c\"\nsend_proxy = \"v2\"":             `:4: service.shop.send_proxy = "v2": needs protocol = "http1" or "https"`,
		"port = 80\nprotocol = \"h2\"\nsend_proxy = \"v1\"":              `:4: service.shop.send_proxy = "v1": needs protocol = "http1" or "https"`,
	} {
		wantProblem(t, "service \"shop\" {\n"+body+"\n}", want)
	}
}

func TestService_addressOfAnotherMachine(t *testing.T) {
	t.Parallel()
	for address, warned := range map[string]bool{
		"": false, "10.0.0.5": false, "127.0.0.1": false, "::1": false, "shop.internal": false,
		"10.0.0.6": true, "fe80::1": true, "224.0.0.1": true,
	} {
		path := write(t, t.TempDir(), "a.hcl", "service \"shop\" {\nport = 80\naddress = \""+address+"\"\n}")
		out := mustLoad(t, Options{Paths: []string{path}, Flags: []Setting{devFlag()}})
		if got := strings.Contains(out.Warnings.Error(), path+":3: service.shop.address = "); got != warned {
			t.Errorf("%q: warnings %v", address, out.Warnings)
		}
	}
}

func TestProxy_phases(t *testing.T) {
	t.Parallel()
	for body, want := range map[string]string{
		`timeouts { header = "5s" }`:                        "",
		`timeouts { header = "0s" }`:                        "proxy.timeouts.header",
		`timeouts { header = 5 }`:                           "add a unit",
		`timeouts { drain = "0s" }`:                         "",
		`timeouts { queue = "1s" }`:                         "Unsupported argument",
		`limits { request_head = "1KiB" }`:                  "between 4KiB and 16MiB",
		`limits { response_head = "1GiB" }`:                 "between 4KiB and 16MiB",
		`limits { request_body = "10MiB" }`:                 "",
		`limits { connections = -1 }`:                       "proxy.limits.connections",
		`access_log { path = "stdout" }`:                    "",
		`access_log { path = "access.log" }`:                "whole path",
		`access_log { path = "/no/such/directory/at/all" }`: "directory that exists",
		`access_log { path = "/" }`:                         "not a directory",
		`access_log { format = "clf" }`:                     `must be "json" or "combined"`,
		`access_log { query = "some" }`:                     `must be "names"`,
	} {
		path := write(t, t.TempDir(), "a.hcl", "proxy {\n"+body+"\n}\nroute \"a\" {\n timeouts { response = \"5m\" }\n limits { request_body = \"1GiB\" }\n}")
		_, err := Load(Options{Paths: []string{path}, Flags: []Setting{devFlag()}, Host: testHost()})
		if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), path+":2")) {
			t.Errorf("%s: %v, want %q", body, err, want)
		}
	}
	for body, want := range map[string]string{
		`timeouts { tunnel = "1us" }`:      "route.a.timeouts.tunnel",
		`timeouts { header = "1s" }`:       "Unsupported argument",
		`limits { request_body = "2TiB" }`: "route.a.limits.request_body",
	} {
		wantProblem(t, "route \"a\" {\n"+body+"\n}", want)
	}
}

func FuzzDecode(f *testing.F) {
	for _, s := range []string{`node_name = "x"`, `{"session":{"ttl":"1m"}}`, `service "a" { check { ttl = 1e999 } }`, `{"service":[{"a":{"check":[{},{}]}}]}`, "session {\n ttl = [null]\n}", `{"route":{"":null}}`} {
		f.Add(s, true)
		f.Add(s, false)
	}
	f.Fuzz(func(t *testing.T, text string, json bool) {
		name := "a.hcl"
		if json {
			name = "a.json"
		}
		l := newLoader(testHost())
		l.decode(name, []byte(text))
		l.check()
	})
}

func TestLoad_redis(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		`address = ":8703"`:         "",
		`address = "10.0.0.5:8703"`: `:1: redis.address = "10.0.0.5:8703": can be reached from other machines`,
		`cluster = true`:            ":1: redis.cluster = true: needs redis.address",
		`merge = "all"`:             `:1: redis.merge = "all": `,
	} {
		wantProblem(t, "redis { "+text+" }", want)
	}
}

// TestLoad_maxSizeFitsBetweenAgents: the queue to another agent must have room for two
// sessions of the maximum size.
func TestLoad_maxSizeFitsBetweenAgents(t *testing.T) {
	t.Parallel()
	for size, ok := range map[string]bool{"7MiB": true, "8MiB": false, "64MiB": false} {
		_, err := Load(Options{Host: testHost(), Flags: []Setting{devFlag(), {"session.max_size", size, "-x"}}})
		if ok != (err == nil) || err != nil && !strings.Contains(err.Error(), "between 1KiB and 7MiB") {
			t.Errorf("%s: %v", size, err)
		}
	}
}

// Two routes that redirect clients to the same address must have different paths.
func TestLoad_redirectsThatMeet(t *testing.T) {
	t.Parallel()
	https := "\n}\nproxy {\nhttps = \":8443\"\nredirect_https = true\ncert_file = \"c\"\nkey_file = \"k\""
	for b, want := range map[string]string{
		"path = \"/b\"" + https:                                             "redirect every client there",
		`host = "b.example.com"`:                                            "cannot distinguish",
		"host = \"b.example.com\"\npath = \"/b\"":                           "",
		"host = \"b.example.com\"\nredirect_to = \"http://{member}.b.com\"": "",
	} {
		text := "route \"a\" {\nmode = \"redirect\"\nhost = \"a.example.com\"\n}\nroute \"b\" {\nmode = \"redirect\"\n" + b + "\n}"
		wantProblem(t, text, want)
	}
}

// What the start of the agent would say of the store of sessions, without asking the store.
func TestLoad_storeOfSessions(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		`backend = "sql"`: `session.backend = "sql": needs session.sql.dsn`,
		`backend = "sql"
		sql { dsn = "oracle://ada:Hunter2@db/shop" }`: `a.hcl:3: session.sql.dsn = "oracle://db/shop": must begin with postgres:// or mysql://`,
		`backend = "sql"
		sql { dsn = "postgres://ada:Hunter/2@db/shop" }`: `session.sql.dsn = "(hidden)": must have the form postgres://USER:PASSWORD@HOST:PORT/DATABASE`,
		`backend = "sql"
		sql { dsn = "mysql://db" }`: "must end with the name of the database",
		`always_load = true`:             `session.always_load = true: has no effect with session.backend = "ring"`,
		`file { dir = "/srv/sessions" }`: `session.file.dir = "/srv/sessions": has no effect`,
	} {
		out, err := Load(Options{Paths: []string{write(t, t.TempDir(), "a.hcl", "session {\n"+text+"\n}")}, Flags: []Setting{devFlag()}, Host: testHost()})
		if said := fmt.Sprint(err, out.Warnings); !strings.Contains(said, want) || strings.Contains(said, "Hunter") {
			t.Errorf("%s: %s\nwant %s", text, said, want)
		}
	}
}
