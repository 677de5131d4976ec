package config

import (
	"fmt"
	"strings"
	"testing"
)

// wantOnlyWarning checks that the warnings about an option contain a text, or that there are none if it is empty.
func wantOnlyWarning(t *testing.T, text, option, want string) {
	t.Helper()
	var got []string
	for _, w := range mustLoad(t, Options{Paths: []string{write(t, t.TempDir(), "a.hcl", text)}, Flags: []Setting{devFlag()}}).Warnings {
		if strings.HasSuffix(w.Option, option) {
			got = append(got, w.Rule)
		}
	}
	if len(got) != min(len(want), 1) || !strings.Contains(strings.Join(got, ""), want) {
		t.Errorf("%s\ngot %q, want %q", text, got, want)
	}
}

var trustingBlocks = map[string]string{
	"trusted_proxies":     "proxy { trusted_proxies = [%s] }\n",
	"proxy_protocol_from": "proxy {\nproxy_protocol = \"listed\"\nproxy_protocol_from = [%s]\n}\n",
}

func TestTrust_warnsOfNetworksThatCoverEverybody(t *testing.T) {
	t.Parallel()
	for networks, want := range map[string]string{
		`"0.0.0.0/0"`:                               "every address of IPv4",
		`"::ffff:0:0/96"`:                           "every address of IPv4",
		`"0.0.0.0/1", "128.0.0.0/1"`:                "every address of IPv4",
		`"192.0.0.0/2", "0.0.0.0/1", "128.0.0.0/2"`: "every address of IPv4",
		`"10.0.0.5", "::/0"`:                        "every address of IPv6",
		`"2000::/4", "3000::/4"`:                    "every address of IPv6",
		`"0.0.0.0/0", "::/0"`:                       "every address of IPv4 and IPv6",
		`"0.0.0.0", "::", "2000::"`:                 "",
		`"0.0.0.0/1", "0.0.0.0/1"`:                  "",
		`"10.0.0.0/8", "2001:db8::/32", "fc00::/7"`: "",
	} {
		for option, block := range trustingBlocks {
			wantOnlyWarning(t, fmt.Sprintf(block, networks), option, want)
		}
		wantOnlyWarning(t, "route \"a\" {\nforward_auth {\nurl = \"http://127.0.0.1:4180\"\nskip_from = ["+networks+"]\n}\n}", "skip_from", want)
	}
}

func TestTrust_warnsOfRulesForAPartOfATrustedNetwork(t *testing.T) {
	t.Parallel()
	for network, isPart := range map[string]bool{
		"10.1.2.0/24": true, "10.1.2.3": true, "10.1.0.0/16": false, "10.0.0.0/8": false, "10.2.0.0/24": false, "::/0": false,
	} {
		for option, block := range trustingBlocks {
			want := ""
			if isPart {
				want = "lies within 10.1.0.0/16 of proxy." + option
			}
			for _, rule := range []string{"allow", "deny"} {
				wantOnlyWarning(t, fmt.Sprintf(block+"route \"a\" { %s = [%q] }", `"10.1.0.0/16"`, rule, network), rule, want)
			}
		}
	}
}

func TestTrust_warnsOfAnAllowThatDenyCoversInParts(t *testing.T) {
	t.Parallel()
	const block = "route \"a\" {\nallow = [\"10.0.0.0/31\"]\ndeny = [\"10.0.0.0\", %q]\n}"
	wantOnlyWarning(t, fmt.Sprintf(block, "10.0.0.1"), "allow", "deny comes first")
	wantOnlyWarning(t, fmt.Sprintf(block, "10.0.0.2"), "allow", "")
}

func TestTrust_clientIPHeaderIsNoVariable(t *testing.T) {
	t.Parallel()
	const block = "proxy {\ntrusted_proxies = [\"10.0.0.5\"]\nclient_ip_header = %q\n}"
	for name, want := range map[string]string{
		"$http_x_real_ip": `write "X-Real-IP"`, "HTTP_X_REAL_IP": `write "X-Real-IP"`, "http_x_forwarded_for": `write "X-Forwarded-For"`,
		"$remote_addr": "is a variable", "REMOTE_ADDR": "is a variable", "$proxy_add_x_forwarded_for": "is a variable",
		"proxy_protocol": "proxy.proxy_protocol",
	} {
		wantProblem(t, fmt.Sprintf(block, name), want)
	}
	for name, want := range map[string]string{"X_Real_IP": "sends X-Real-IP", "X-Real-IP": "", "Http-Client": ""} {
		wantOnlyWarning(t, fmt.Sprintf(block, name), "client_ip_header", want)
	}
}
