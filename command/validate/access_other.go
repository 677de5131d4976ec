//go:build !linux

package validate

// unreadable finds nothing on this system.
func unreadable(string, []string) (name string, denied []string) { return "", nil }
