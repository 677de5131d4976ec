package harness

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// packages are Debian's packages of the binaries that have another name.
var packages = map[string]string{
	"ip": "iproute2", "perf": "linux-perf", "redis-benchmark": "redis-tools", "taskset": "util-linux", "unshare": "util-linux",
}

// Find returns the path of a binary, or an error that says how to install it. It looks where
// scripts/setup-bench-proxy.sh builds binaries, in PATH, and in the directories for servers.
func Find(name string) (string, error) {
	paths := []string{name, "/usr/sbin/" + name, "/usr/local/sbin/" + name}
	if cache, err := os.UserCacheDir(); err == nil {
		paths = append([]string{filepath.Join(cache, "rondel-bench", "bin", name)}, paths...)
	}
	versions, _ := filepath.Glob("/usr/sbin/" + name + "[0-9].*") // as php-fpm8.2; the pattern is valid
	for _, path := range append(paths, versions...) {
		if path, err := exec.LookPath(path); err == nil {
			return path, nil
		}
	}
	if name == "caddy" { // Debian's is older than the one that is measured
		return "", errors.New("caddy is not installed; run scripts/setup-bench-proxy.sh to build it")
	}
	return "", fmt.Errorf("%s is not installed; on Debian: sudo apt-get install %s", name, cmp.Or(packages[name], name))
}

// Need returns the error of [Find] for the first binary that is missing.
func Need(names ...string) error {
	for _, name := range names {
		if _, err := Find(name); err != nil {
			return err
		}
	}
	return nil
}

// NeedNamespaces returns an error unless this process can create network namespaces.
func NeedNamespaces() error {
	if err := Need("ip", "unshare"); err != nil {
		return err
	}
	if out, err := exec.Command("unshare", "--net", "true").CombinedOutput(); err != nil {
		return fmt.Errorf("cannot create network namespaces (%s); run this as root, and give a container --privileged", strings.TrimSpace(string(out)))
	}
	return nil
}
