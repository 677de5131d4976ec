package accesslog

import (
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

// appendCombined appends the user's field of the combined format. That has no field for the result, so a name with
// status 401 means a wrong password, and any other 401 has no name.
func (l *Login) appendCombined(dst []byte, status int) []byte {
	user := l.shortUser()
	switch isWrong := l.Result == LoginWrongPassword; {
	case isWrong != (status == http.StatusUnauthorized), !isWrong && user == "":
		return append(dst, '-')
	case user == "":
		return append(dst, "unknown"...)
	}
	for i := range len(user) {
		if b := user[i]; b <= ' ' || b >= 0x7f || strings.IndexByte(`"\[]`, b) >= 0 || user == "-" {
			dst = append(dst, '\\', 'x', hexDigits[b>>4], hexDigits[b&15])
		} else {
			dst = append(dst, b)
		}
	}
	return dst
}
