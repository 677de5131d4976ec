package report

import (
	"cmp"
	"debug/buildinfo"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
)

const unknown = "unknown"

// describeRun names the command, which make passes as BENCH_COMMAND, the software and the machine.
func describeRun(peers []string) string {
	command := cmp.Or(os.Getenv("BENCH_COMMAND"), filepath.Base(os.Args[0])+" "+strings.Join(os.Args[1:], " "))
	software := append([]string{"Rondel " + commit(), runtime.Version()}, peers...)
	kernel, _, _ := strings.Cut(output("uname", "-sr"), "-")
	cpuinfo, _ := os.ReadFile("/proc/cpuinfo") // without it the model is unknown
	return fmt.Sprintf("`%s`: %s; %d cores of %s, %s.", command, strings.Join(software, ", "), runtime.NumCPU(), cpuModel(string(cpuinfo)), kernel)
}

func commit() string {
	id := cmp.Or(output("git", "rev-parse", "--short=8", "HEAD"), unknown)
	if output("git", "status", "--porcelain", "--", ":/*.go", ":/go.mod") != "" {
		id += " with changes"
	}
	return id
}

// cpuModel includes family and model numbers, because virtual machines often name only the brand.
func cpuModel(cpuinfo string) string {
	fields := map[string]string{}
	for line := range strings.Lines(cpuinfo) {
		name, value, _ := strings.Cut(line, ":")
		fields[strings.TrimSpace(name)] = strings.TrimSpace(value)
	}
	if fields["cpu family"] == "" {
		return cmp.Or(fields["model name"], "an unknown "+runtime.GOARCH+" CPU")
	}
	return fmt.Sprintf("%s (family %s, model %s)", fields["model name"], fields["cpu family"], fields["model"])
}

var versionNumber = regexp.MustCompile(`\d+(\.\d+)+`)

// Version returns name and the first version number that a binary prints when it runs with arg.
// A program from `go install` may print none, but its file has its module's version.
func Version(name, binary, arg string) string {
	text := output(binary, arg)
	if info, err := buildinfo.ReadFile(binary); err == nil {
		text += " " + info.Main.Version
	}
	return name + " " + cmp.Or(versionNumber.FindString(text), unknown)
}

// output returns what a command prints, and nothing if it fails.
func output(binary string, args ...string) string {
	out, err := exec.Command(binary, args...).CombinedOutput()
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(out))
}
