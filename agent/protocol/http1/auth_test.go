package http1

import "testing"

func TestFields_connectionAuth(t *testing.T) {
	t.Parallel()
	var q Request
	for field, want := range map[string]bool{
		"Authorization: NTLM TlRM":                            true,
		"authorization:\tnegotiate YII=":                      true,
		"Authorization: Kerberos YII=":                        true,
		"Authorization: NTLM TlRM\r\nAuthorization: Basic eA": true,
		"Proxy-Authorization: NTLM TlRM":                      true,
		"Proxy-Authenticate: Nego2":                           true,
		`WWW-Authenticate: Basic realm="x", NTLM`:             true,
		`WWW-Authenticate: Basic realm="NTLM"`:                false,
		"Authorization: Bearer NTLM":                          false,
		"Authorization:":                                      false,
		"X-Scheme: NTLM":                                      false,
	} {
		if err := q.Parse([]byte("GET / HTTP/1.1\r\nHost: x\r\n" + field + "\r\n\r\n")); err != nil || q.ConnectionAuth != want {
			t.Errorf("%q: %v, %v; want %v", field, q.ConnectionAuth, err, want)
		}
	}
}
