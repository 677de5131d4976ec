package peers

import (
	"fmt"
	"os"
	"runtime"

	"github.com/rondel-project/rondel/scripts/bench/report"
)

// Main runs a benchmark with the arguments of the command line, and prints its error.
func Main(name string, run func(args []string) error) {
	// No request may use a proxy, and child processes end with this thread.
	for _, name := range []string{"http_proxy", "HTTP_PROXY", "https_proxy", "HTTPS_PROXY", "all_proxy", "ALL_PROXY"} {
		os.Unsetenv(name)
	}
	runtime.LockOSThread()
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", name, err)
		os.Exit(1)
	}
}

// Versions returns the names and versions of the other proxies that are installed.
func Versions() (out []string) {
	for _, p := range []struct{ name, binary, arg string }{{"HAProxy", "haproxy", "-v"}, {"nginx", "nginx", "-v"}, {"Caddy", "caddy", "version"}} {
		if path, err := Find(p.binary); err == nil {
			out = append(out, report.Version(p.name, path, p.arg))
		}
	}
	return out
}
