package command

import "strings"

// Names returns the names of all commands but scripts, as people write them.
func Names() (names []string) {
	for c := range All() {
		names = append(names, strings.ToUpper(strings.ReplaceAll(c.Name, "|", " ")))
	}
	return names
}
