package harness

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

// Options are the variables of the make targets. A benchmark uses those that its target lists.
type Options struct {
	Bin     string // Rondel's binary, as an absolute path
	Against string // another binary to measure, as an absolute path; may be empty
	Profile string // an existing directory for profiles of perf, as an absolute path; may be empty
	Report  string // the page that gets the tables; may be empty
	Rounds  int
	Length  time.Duration // of one round
	Only    *regexp.Regexp
	Peers   *regexp.Regexp
}

func parse(flags *flag.FlagSet, args []string) (o Options, err error) {
	flags.StringVar(&o.Bin, "bin", "bin/rondel", "Rondel's binary")
	flags.StringVar(&o.Against, "against", "", "another binary of Rondel to measure")
	flags.StringVar(&o.Profile, "profile", "", "write profiles of perf into this directory")
	flags.StringVar(&o.Report, "report", "", "write the tables into this page")
	flags.IntVar(&o.Rounds, "rounds", 5, "number of rounds")
	secs := flags.Int("secs", 4, "length of a round, in seconds")
	only := flags.String("only", "", "a regular expression that selects cases")
	peers := flags.String("peers", "", "a regular expression that selects proxies")
	if err := flags.Parse(args); err != nil {
		return o, err
	}
	if flags.NArg() > 0 {
		return o, fmt.Errorf("unexpected argument %q: -help lists the flags", flags.Arg(0))
	}
	if o.Rounds < 1 || *secs < 1 {
		return o, errors.New("ROUNDS and SECS must be at least 1")
	}
	o.Length = time.Duration(*secs) * time.Second
	if o.Only, err = Filter("ONLY", *only); err != nil {
		return o, err
	}
	if o.Peers, err = Filter("PEERS", *peers); err != nil {
		return o, err
	}
	if o.Bin, err = rondelAt(o.Bin); err != nil {
		return o, fmt.Errorf("-bin: %w", err)
	}
	if o.Against != "" {
		if o.Against, err = rondelAt(o.Against); err != nil {
			return o, fmt.Errorf("AGAINST: %w", err)
		}
	}
	if o.Profile != "" {
		o.Profile, err = prepareProfiles(o.Profile)
	}
	return o, err
}

// rondelAt returns the absolute path of a binary of Rondel.
func rondelAt(file string) (string, error) {
	path, err := filepath.Abs(file)
	if err != nil {
		return "", err
	}
	out, err := exec.Command(path, "version").Output()
	if err == nil && !bytes.HasPrefix(out, []byte("rondel v")) {
		err = errors.New("it does not print Rondel's version")
	}
	if err != nil {
		return "", fmt.Errorf("%s is no binary of Rondel (%w); `make build` creates one", file, err)
	}
	return path, nil
}

func prepareProfiles(dir string) (string, error) {
	if _, err := Find("perf"); err != nil {
		return "", fmt.Errorf("PROFILE: %w", err)
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return "", fmt.Errorf("PROFILE: %w", err)
	}
	return filepath.Abs(dir)
}

// Filter compiles the value of a variable such as ONLY.
func Filter(variable, pattern string) (*regexp.Regexp, error) {
	filter, err := regexp.Compile(pattern)
	if err != nil {
		return nil, fmt.Errorf("%s must be a regular expression: %w", variable, err)
	}
	return filter, nil
}

// NeedMatch returns an error that lists the names, unless the filter selects one of them.
func NeedMatch(variable string, filter *regexp.Regexp, names []string) error {
	for _, name := range names {
		if filter.MatchString(name) {
			return nil
		}
	}
	return fmt.Errorf("%s='%s' selects nothing; let it match one of these:\n  %s", variable, filter, strings.Join(names, "\n  "))
}
