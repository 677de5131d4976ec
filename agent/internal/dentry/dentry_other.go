//go:build !linux

package dentry

// IsMissing returns false.
func IsMissing(string) bool { return false }

// IsAbsent returns false.
func IsAbsent[S string | []byte](string, S) bool { return false }

// IsRegular knows no path.
func IsRegular(string) (regular, known bool) { return false, false }

// Resolve knows no path.
func Resolve(string) (resolved string, known bool) { return "", false }

// VersionOf knows no path.
func VersionOf(string) (v Version, known bool) { return Version{}, false }
