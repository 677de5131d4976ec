package option

import (
	"reflect"
	"regexp"
)

// Hidden stands in place of a secret.
const Hidden = "(hidden)"

// Secrecy is the tag "secret" of an option: it says which part of the value only operators may see.
type Secrecy string

// The values of the tag. The user and password of a URL are secret in every option.
const (
	SecretValue Secrecy = "value" // all of it
	SecretKey   Secrecy = "key"   // all of it, and no other user should be able to read its file
	SecretPath  Secrecy = "path"  // what follows the host of a URL: some providers put an API key there
	SecretQuery Secrecy = "query" // the parameters of a URL whose names suggest a credential
)

var (
	// login also matches passwords with characters that are not allowed there.
	login     = regexp.MustCompile(`//(?:[^"\\]|\\.)*@`)
	afterHost = regexp.MustCompile(`^(.*?://[^/?#]*)([/?#].*?)("?)$`)
	// credential also matches names with an escape, which may spell anything.
	credential = regexp.MustCompile(`(?i)((?:[?&;]|\\u0026)[^?&;="\\]*(?:auth|key|pass|pwd|secret|sig|token|%)[^?&;="\\]*=)[^&"\\]+`)
)

// Hide returns a value, plain or as a file has it, without its secrets.
func (s Secrecy) Hide(text string) string {
	switch text = login.ReplaceAllString(text, "//hidden@"); {
	case text == "", text == `""`, text == "[]", text == "{}":
	case s == SecretValue, s == SecretKey:
		return Hidden
	case s == SecretPath:
		// The usual paths of OTLP and ACME have no key.
		if m := afterHost.FindStringSubmatch(text); m != nil && m[2] != "/v1/traces" && m[2] != "/directory" {
			return m[1] + "/" + Hidden + m[3]
		}
	case s == SecretQuery:
		return credential.ReplaceAllString(text, "${1}hidden")
	}
	return text
}

// HideSecrets removes the secrets from the options of the struct v that are texts.
func HideSecrets(v reflect.Value) {
	for _, f := range Fields(v.Type()) {
		if value := f.In(v); value.Kind() == reflect.String {
			value.SetString(f.Secret.Hide(value.String()))
		}
	}
}
