package sql

import (
	"strings"
	"testing"
)

// An option works, or the agent exits with its name.
func TestOpen_options(t *testing.T) {
	t.Parallel()
	accepted := map[string][]string{
		"postgres": {
			"keepalives=1&keepalives_idle=30&keepalives_interval=5&keepalives_count=3&tcp_user_timeout=9000",
			"gssencmode=disable&sslcompression=0&load_balance_hosts=random&fallback_application_name=shop",
			"pgbouncer=true&connection_limit=1&pool_timeout=0&schema=public&supa=base-pooler.x",
			"options=-c%20search_path%3Dpublic&statement_timeout=9000&target_session_attrs=read-write",
			"default_query_exec_mode=exec",
		},
		"mysql": {"reconnect=true&connection_limit=3", "charset=utf8mb4&parseTime=true&wait_timeout=600", "time_zone=%27%2B00:00%27"},
	}
	rejected := map[string][]string{
		"postgres": {
			"colour=secret", "some-option=secret", "statement_timeout=soon", "max_connections=5", "gssencmode=require", "keepalives=yes",
			"sslcrl=/crl.pem", "schema=shop", "pool_max_conns=0", "channel_binding=no&sslpassword=secret&password=secret",
		},
		"mysql": {
			"colour=secret", "ssl-passphrase=secret", "wait_timeout=soon", "wait_timeout=1+secret", "max_connections=5", "strict=true",
			"ssl-mode=sometimes", "tls=custom", "serverTimezone=Europe/Berlin", "version=1", "pool_max_conns=many",
		},
	}
	each(t, func(t *testing.T, kind string) {
		address := servers.Database(t, kind)
		for _, options := range accepted[kind] {
			t.Run(options, func(t *testing.T) { must(t, saveNew(t.Context(), open(t, address+"&"+options))) })
		}
		for _, options := range rejected[kind] {
			name, _, _ := strings.Cut(options, "=")
			wantError(t, address+"&"+options, 1, name)
		}
	})
}

func TestOpen_passwordAsAnOption(t *testing.T) {
	t.Parallel()
	address := servers.Database(t, "mysql")
	address = strings.Replace(address, "root@", limitedUser(t, "mysql", address, 5)+"@", 1)
	wantError(t, address, 1, "the database refuses this user")
	must(t, saveNew(t.Context(), open(t, address+"&password=secret")))
}

func TestAddress_hosts(t *testing.T) {
	t.Parallel()
	for address, want := range map[string]int{
		"postgres://u@a:5432,b/db":         2,
		"postgres://a,b:5433,c/db":         3,
		"postgres://u@[::1]:5433,[::2]/db": 2,
		"postgres://u@/db?host=a,b":        2,
		"postgres://u:p,q@a/db":            1,
		"mysql://u:p,q@[::1]/db":           1,
	} {
		if _, d, err := parseAddress(address); err != nil || len(d.hosts) != want {
			t.Errorf("%s: %+v, %v; want %d hosts", address, d, err, want)
		}
	}
	for address, want := range map[string]string{
		"mysql://u@a,b/db":                   "must name one host",
		"mysql://u@a/db?timeout=1s;tls=true": "a TLS option is malformed",
		"postgres://u@a:port,b/db":           "must have the form",
	} {
		if err := CheckAddress(address); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", address, err, want)
		}
	}
}

func FuzzAddress_hostsAndOptions(f *testing.F) {
	f.Add("a:1,[::1],", "strict=1")
	f.Add("a", "ssl-mode=%zz&keepalives=-1&=")
	f.Fuzz(func(t *testing.T, hosts, options string) {
		for _, scheme := range []string{"postgres", "mysql"} {
			err := CheckAddress(scheme + "://ada:hunter2@" + hosts + "/shop?" + options)
			if err != nil && strings.Contains(err.Error(), "hunter2") && !strings.Contains(hosts+options, "hunter2") {
				t.Errorf("%q, %q: %v", hosts, options, err)
			}
		}
	})
}
