package http1

// namesConnectionAuth reports whether a field has credentials or a challenge of a scheme that
// authenticates the connection, not the request.
func namesConnectionAuth(f *Field) (found bool) {
	if !EqualFold(f.Name, "authorization") && !EqualFold(f.Name, "www-authenticate") &&
		!EqualFold(f.Name, "proxy-authorization") && !EqualFold(f.Name, "proxy-authenticate") {
		return false
	}
	EachToken(f.Value, func(scheme []byte) bool {
		// A prefix covers Nego2, and servers that parse loosely. A false match costs only a connection.
		prefix := scheme[:min(4, len(scheme))]
		found = EqualFold(prefix, "ntlm") || EqualFold(prefix, "nego") || EqualFold(prefix, "kerb")
		return !found
	})
	return found
}
