package validate

import (
	"os"
	"path/filepath"
	"slices"

	"github.com/rondel-project/rondel/agent/config"
)

// checkAccess tries the files with the rights of the agent's user, since root can read them all. A file in a directory
// of the configuration is a problem. Any other gets a warning: it may be a draft, or the agent's unit may add a group.
func checkAccess(loaded config.Loaded, operands []string) (problems, warnings config.Problems) {
	r := loaded.Runtime
	files := append(slices.Clone(loaded.Read), r.Join.SecretFile, r.API.CertFile, r.API.KeyFile, r.PKI.CertFile, r.PKI.KeyFile)
	for _, pair := range r.Proxy.Pairs() {
		files = append(files, pair.CertFile, pair.KeyFile)
	}
	name, denied := unreadable(r.Node.DataDir, slices.Compact(files))
	for _, path := range denied {
		p := config.Problem{Option: path, Rule: "cannot be read by " + name + ", the owner of data_dir: give that user access, or the agent gets \"permission denied\""}
		if slices.Contains(loaded.Read, path) && isInstalled(path, operands) {
			problems = append(problems, p)
		} else {
			warnings = append(warnings, p)
		}
	}
	return problems, warnings
}

// isInstalled reports whether a file is in the package's directory, or in one that the command line names.
func isInstalled(path string, operands []string) bool {
	parent, err := os.Stat(filepath.Dir(path))
	return err == nil && slices.ContainsFunc(append([]string{"/etc/rondel.d"}, operands...), func(dir string) bool {
		info, err := os.Stat(dir)
		return err == nil && os.SameFile(parent, info)
	})
}
