package nginxconf

import "regexp"

var (
	typicalBlock     = regexp.MustCompile(`(?m)^\s*((http|events|server)|upstream\s+\S+|location\s+[^\n]+?)\s*\{`)
	typicalStatement = regexp.MustCompile(`(?m)(^|[{;])\s*(listen|server|server_name|root|alias|include|return|deny|try_files|\w+_pass|worker_\w+)\s+[^={\s][^;]*;`)
)

// Resembles reports whether a text that is no valid configuration of Rondel looks like one of nginx.
func Resembles(text []byte) bool { return typicalBlock.Match(text) && typicalStatement.Match(text) }
