package accesslog

import (
	"cmp"
	"net/http"
	"strings"
)

// maxUser is how many bytes of a user's name are logged.
const maxUser = 128

// Login is the result of a request's last login at the proxy.
type Login struct {
	User   string // "": not known
	Result LoginResult
}

// LoginResult is how a login has ended, as the access log names it. It is empty if there was none, or no password.
type LoginResult string

// The results.
const (
	LoginPassed        LoginResult = "passed"
	LoginWrongPassword LoginResult = "wrong_password"
)

func (l *Login) shortUser() string { return l.User[:min(len(l.User), maxUser)] }

// appendCombined appends the second and third field of the combined format. That has no field for the result, so a
// wrong password looks as in nginx: a dash, a name and status 401. Any other 401 with a name lacks the dash.
func (l *Login) appendCombined(dst []byte, status int) []byte {
	user, ident := l.shortUser(), " - "
	switch isUnauthorized := status == http.StatusUnauthorized; {
	case l.Result == LoginWrongPassword && isUnauthorized:
		user = cmp.Or(user, "unknown")
	case l.Result != LoginPassed || user == "":
		return append(dst, " - -"...)
	case isUnauthorized:
		ident = " passed "
	}
	dst = append(dst, ident...)
	for i := range len(user) {
		if b := user[i]; b <= ' ' || b >= 0x7f || strings.IndexByte(`"\[]`, b) >= 0 || user == "-" {
			dst = append(dst, '\\', 'x', hexDigits[b>>4], hexDigits[b&15])
		} else {
			dst = append(dst, b)
		}
	}
	return dst
}
