package convert

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/rondel-project/rondel/internal/agents"
)

const outputFile = "/rig/site.hcl"

var agentFlags = []string{
	"-config-file=" + outputFile, "-data-dir=/rig/data", "-bootstrap-expect=1", "-profile=local", "-encrypt=MDEyMzQ1Njc4OWFiY2RlZg==",
	"-advertise=" + machineAddr.String(), "-http-port=28700", "-gossip-port=28701", "-rpc-port=28702",
}

// trial is the comparison for one file. It runs in a process with its own namespaces.
type trial struct {
	Site           []byte // the content of the file
	Nginx, Program string
	Dir            string // empty, to mount the sandbox on

	// A generated file has these too.
	Includes map[string]string // by their names in nginx's directory
	Probes   []probe
	Seed     uint64
	// AllIndexes adds a last stage, in which each directory has a file for every name of index.
	AllIndexes bool

	// Outage leaves out the stand-ins for applications and for the servers of logins.
	Outage bool

	SwitchesOn []string // which of the files exist that an if tests by a fixed name

	// Output and Messages, if set, stand in for the converter.
	Output   string
	Messages []string

	config   *node
	stages   []stage
	later    []string // the files that the first stage lacks
	client   *client
	requests []request
}

// run returns an error only if the rig has failed.
func (t *trial) run() (r result, err error) {
	if err := enterSandbox(t.Dir, t.Program); err != nil {
		return r, err
	}
	o, err := newOutside()
	if err != nil {
		return r, err
	}
	exchanges, err := t.askNginx(o)
	if err != nil {
		return result{Verdict: unjudged, Reason: err.Error()}, nil
	}
	if r.Messages, err = t.convert(); err == nil {
		err = t.askRondel(exchanges)
	}
	if err != nil {
		r.Verdict, r.Reason = invalid, err.Error()
		return r, nil
	}
	output, _ := os.ReadFile(outputFile) // only for people to read
	r.Output, r.Switches = string(output), switchesOf(t.config)
	all := slices.Concat(exchanges...)
	for _, e := range all {
		e.hasDoubts = strings.Contains(r.Output, "expressions match bytes") || strings.Contains(r.Output, "counts bytes")
		e.redirectsAnySize = strings.Contains(r.Output, "redirect_https also redirects")
	}
	judged := slices.DeleteFunc(slices.Clone(all), t.isRateLimited)
	failed := slices.IndexFunc(judged, func(e *exchange) bool {
		if e.nginx["status"] == "no connection" {
			return !slices.Contains(overIPv6(t.config), e.request)
		}
		return e.nginx["status"] == "502" && !t.Outage || e.nginx["status"] == "timeout"
	})
	if failed >= 0 {
		r.Verdict, r.Reason = unjudged, fmt.Sprintf("nginx answers %s with %s", judged[failed].request, judged[failed].nginx["status"])
	}
	if len(judged) <= len(all)/2 {
		r.Verdict, r.Reason = unjudged, "most requests exceed a rate limit"
	}
	r.judge(judged)
	return r, nil
}

func (t *trial) isRateLimited(e *exchange) bool {
	return t.client.isRated && (e.nginx["status"] == "429" || e.nginx["status"] == "503" || e.rondel["status"] == "429")
}

// askNginx prepares the machine, and returns nginx's answers for each stage.
func (t *trial) askNginx(o outside) (exchanges [][]*exchange, err error) {
	if err := t.writeSite(strings.NewReplacer()); err != nil {
		return nil, err
	}
	if err := writeFile("/etc/letsencrypt/options-ssl-nginx.conf", "ssl_protocols TLSv1.2 TLSv1.3;\n"); err != nil { // certbot installs it
		return nil, err
	}
	main, err := wrap()
	if err == nil {
		t.config, err = parse(main)
	}
	if err != nil {
		return nil, fmt.Errorf("the file cannot be parsed: %w", err)
	}
	if err = furnish(t.config); !t.Outage {
		err = errors.Join(err, startUpstreams(t.config, o))
	}
	if err != nil {
		return nil, fmt.Errorf("a stand-in is missing: %w", err)
	}
	t.stages, t.client, t.requests = stagesOf(t.config, t.Probes), newClient(t.config, o), requestsOf(t.config)
	if t.Probes != nil {
		t.requests = requestsFor(t.config, t.Probes, t.Seed)
	}
	if t.AllIndexes {
		t.stages = append(t.stages, allIndexes(t.config, t.Probes))
	}
	setSwitches(t.stages, switchesOf(t.config), t.SwitchesOn)
	if len(t.requests) == 0 {
		return nil, errors.New("no server listens for HTTP")
	}
	t.requests = append(t.requests, overIPv6(t.config)...)
	files := treeOf(t.config)
	for i, s := range t.stages {
		if created := s.create(); i > 0 {
			t.later = append(t.later, created...)
		}
		nginx, err := t.startNginx(main) // anew, for open_file_cache
		if err != nil {
			return nil, err
		}
		var list []*exchange
		seen, beyond := map[string]found{}, map[string]found{}
		for _, r := range t.requests {
			e := &exchange{config: t.config, request: r, path: r.url().Path, stage: s.name, nginx: t.client.send(r)}
			key := r.url().Host + e.path
			if _, ok := seen[key]; !ok {
				seen[key], beyond[key] = files.of(e).look(e.path), files.lookBeyondRewrites(e.path, 3)
			}
			e.found, e.isDirectory = seen[key], beyond[key].dirWithIndex || beyond[key].dirWithoutIndex
			if i > 0 {
				e.first = exchanges[0][len(list)].nginx["status"]
				e.lacksIndex = e.nginx["status"] == "403" && e.first != "403" && beyond[key].dirWithoutIndex
			}
			t.askAboutAliases(e, files)
			list = append(list, e)
		}
		exchanges = append(exchanges, list)
		t.client.close()
		nginx.Close()
		if err := errors.Join(t.askWhyDenied(main, list), t.askWhyMissing(main, list), t.askWithoutInternal(main, list), t.askWithoutPage(main, list), t.askWithoutDisguise(main, list, files), t.askAboutAliasesAsSent(main, list, files)); err != nil {
			return nil, err
		}
	}
	return exchanges, nil
}

// askWhyDenied finds the requests whose 403 is for a directory, where no earlier stage shows that. The directory may exist from the
// first stage on, the path may end in a line break that a rewrite drops, or a rewrite may have an expression that the rig cannot follow.
func (t *trial) askWhyDenied(main string, exchanges []*exchange) error {
	hasRewrite := t.config.all("rewrite") != nil
	denied := slices.DeleteFunc(slices.Clone(exchanges), func(e *exchange) bool {
		isUnclear := e.first == "" && e.found.dirWithoutIndex || strings.HasSuffix(e.path, "/\n")
		mayBeRewritten := hasRewrite && !e.isDirectory && strings.HasSuffix(e.path, "/")
		return e.nginx["status"] != "403" || !isUnclear && !mayBeRewritten
	})
	if len(denied) == 0 || t.client.isRated || t.Probes == nil { // only a generated file is known to have this text, and no autoindex
		return nil
	}
	return t.withChangedSite(main, "server {", "server { autoindex on;", func() {
		for _, e := range denied {
			e.lacksIndex = t.client.send(e.request)["status"] != "403"
		}
	})
}

// askWhyMissing finds the requests whose 404 comes from no return, but from try_files or a FastCGI server, for example.
func (t *trial) askWhyMissing(main string, exchanges []*exchange) error {
	if t.client.isRated || t.Probes == nil || !slices.Contains(t.config.firstArgs("return"), "404") { // only a generated file is known to have this text
		return nil
	}
	return t.withChangedSite(main, "return 404", "return 498", func() {
		for _, e := range exchanges {
			e.passesReturns = e.nginx["status"] == "404" && t.client.send(e.request)["status"] == "404"
			isReturned := func(alias string) bool { return t.askAt(e.request, alias).nginx["status"] == "498" }
			if e.isDirectory && slices.ContainsFunc(e.aliases, isReturned) { // a rewrite may lead its index to a return
				e.refusals = append(e.refusals, "404")
			}
		}
	})
}

// askWithoutInternal finds the requests whose 404 does not come from internal. It asks for those whose location the rig cannot tell,
// because of a rewrite, a line break or PATH_INFO.
func (t *trial) askWithoutInternal(main string, exchanges []*exchange) error {
	hasRewrite := t.config.all("rewrite") != nil
	missing := slices.DeleteFunc(slices.Clone(exchanges), func(e *exchange) bool {
		return e.nginx["status"] != "404" || !hasRewrite && !strings.Contains(e.path, "\n") && withoutPathInfo(e.path) == e.path
	})
	internals := t.config.all("internal")
	isUnlikeReturn := func(d *node) bool { return d.parent.all("location", "rewrite") != nil } // a return is not inherited, and comes after a rewrite
	if len(missing) == 0 || t.client.isRated || t.Probes == nil || internals == nil || slices.ContainsFunc(internals, isUnlikeReturn) {
		return nil
	}
	return t.withChangedSite(main, "internal;", "return 498;", func() {
		for _, e := range missing {
			e.passesInternal = t.client.send(e.request)["status"] == "404"
		}
	})
}

// askWithoutPage finds the requests whose 404 has become another error, because a guard has rejected nginx's own request for the error page.
// For that, the page gets a status that never occurs. If the error counts as 404 anyway, they are judged like those of a site without the page.
func (t *trial) askWithoutPage(main string, exchanges []*exchange) error {
	denied := slices.DeleteFunc(slices.Clone(exchanges), func(e *exchange) bool { return !e.nginx.isError() || e.nginx["status"] == "404" })
	isFor404 := func(d *node) bool { return d.arg(len(d.args)-2) == "404" }
	if len(denied) == 0 || t.client.isRated || !slices.ContainsFunc(t.config.all("error_page"), isFor404) {
		return nil
	}
	return t.withChangedSite(main, " 404 /", " 598 /", func() {
		for _, e := range denied {
			e.isForPage = t.client.send(e.request)["status"] == "404"
			if e.isForPage && slices.Contains(alikeRejections, e.nginx["status"]) {
				e.nginx["status"], e.isForPage = "404", false
			}
		}
	})
}

// askWithoutDisguise finds the requests and aliases whose 403 an error_page turns into 404 or a redirect.
func (t *trial) askWithoutDisguise(main string, exchanges []*exchange, files tree) error {
	disguises := func(d *node) bool { return d.arg(0) == "403" && strings.HasPrefix(d.arg(1), "=") }
	if t.client.isRated || !slices.ContainsFunc(t.config.all("error_page"), disguises) {
		return nil
	}
	return t.withChangedSite(main, "error_page 403 =", "error_page 598 =", func() {
		for _, e := range exchanges {
			e.replaces403 = e.nginx["status"] != "403" && t.client.send(e.request)["status"] == "403"
			e.isDisguised = e.replaces403 && !e.isDirectory
			t.addRefusals(e, e.request, files)
		}
	})
}

// withChangedSite calls ask while nginx runs with a text replaced in its files.
func (t *trial) withChangedSite(main, text, by string, ask func()) error {
	if err := t.writeSite(strings.NewReplacer(text, by)); err != nil {
		return err
	}
	nginx, err := t.startNginx(main)
	if err != nil {
		return err
	}
	ask()
	t.client.close()
	nginx.Close()
	return t.writeSite(strings.NewReplacer())
}

func (t *trial) writeSite(change *strings.Replacer) error {
	err := writeFile(siteFile, change.Replace(string(t.Site)))
	for name, text := range t.Includes {
		err = errors.Join(err, writeFile(path.Join(path.Dir(siteFile), name), change.Replace(text)))
	}
	return err
}

func (t *trial) startNginx(main string) (*agents.Process, error) {
	options := ""
	for _, name := range []string{"daemon", "master_process"} {
		if len(t.config.own(name)) == 0 {
			options += name + " off;"
		}
	}
	p := agents.Program{Name: "nginx", Path: t.Nginx, Args: []string{"-p", nginxPrefix, "-c", main, "-g", options}, Log: "/rig/nginx.log"}
	nginx, err := p.Start()
	if err != nil {
		return nil, err
	}
	pidFile := "/run/nginx.pid" // it is written once all listeners are open
	for _, d := range t.config.own("pid") {
		pidFile = absolute(nginxPrefix, d.arg(0))
	}
	err = agents.Await(context.Background(), agents.StartLimit, func(context.Context) error {
		if pid, _ := os.ReadFile(pidFile); strings.TrimSpace(string(pid)) != fmt.Sprint(nginx.Pid) {
			return errors.New("nginx has not started")
		}
		return nil
	}, nginx)
	if err != nil {
		return nil, fmt.Errorf("nginx rejects the file: %s", strings.TrimSpace(p.Tail(1)))
	}
	return nginx, nil
}

// convert writes Rondel's configuration, and returns the converter's messages.
func (t *trial) convert() ([]string, error) {
	if t.Output != "" {
		return t.Messages, writeFile(outputFile, t.Output)
	}
	var stderr strings.Builder
	cmd := exec.Command(sandboxProgram, "convert", "nginx", siteFile)
	cmd.Stderr = &stderr
	output, err := cmd.Output()
	messages := strings.FieldsFunc(stderr.String(), func(r rune) bool { return r == '\n' })
	messages = slices.DeleteFunc(messages, func(m string) bool { return strings.Contains(m, ": note: ") || !strings.Contains(m, ":") }) // a note excuses nothing
	switch code := cmd.ProcessState.ExitCode(); {
	case len(output) == 0 || code != 0 && code != 1:
		return messages, fmt.Errorf("the converter has failed: %v", err)
	case code == 0:
		messages = nil // whatever it says, it claims that nothing differs
	}
	return messages, writeFile(outputFile, string(output))
}

func (t *trial) askRondel(exchanges [][]*exchange) error {
	if out, err := exec.Command(sandboxProgram, append([]string{"validate"}, agentFlags...)...).CombinedOutput(); err != nil {
		return fmt.Errorf("rondel validate: %s", out)
	}
	agent, err := startAgent()
	if err != nil {
		return err
	}
	defer func() { agent.Close() }()
	output, _ := os.ReadFile(outputFile) // the agent has read it
	testsFiles := strings.Contains(string(output), `"file:`)
	for _, name := range slices.Backward(t.later) {
		if err := os.Remove(name); err != nil {
			return err
		}
	}
	t.client.sent = 0                          // the same addresses again
	warmUp := time.Now().Add(15 * time.Second) // until the first checks have passed
	for i, s := range t.stages {
		if s.create(); i > 0 && testsFiles { // a condition remembers the state of its file for a moment
			agent.Close()
			restarted, err := startAgent()
			if err != nil {
				return err
			}
			agent, warmUp = restarted, time.Now().Add(15*time.Second)
		}
		for j, e := range exchanges[i] {
			sent := t.client.sent
			_ = agents.Await(context.Background(), time.Until(warmUp), func(context.Context) error { // a 502 that stays is compared
				t.client.sent = sent
				if e.rondel = t.client.send(e.request); e.rondel["status"] == "502" && e.nginx["status"] < "500" {
					return errors.New("no instance is healthy yet")
				}
				return nil
			})
			if e.password && e.rondel["upstream"] != "" {
				e.needsPassword = t.needsPassword(e.request)
			}
			e.isAsMissing = i > 0 && maps.Equal(e.rondel, exchanges[0][j].rondel)
		}
	}
	return nil
}

// needsPassword reports whether a request gets 401 without its password.
func (t *trial) needsPassword(r request) bool {
	defer func(sent int) { t.client.sent = sent }(t.client.sent) // later requests keep their addresses
	r.password = false
	return t.client.send(r)["status"] == "401"
}

// startAgent starts a cluster of one. Development mode would listen only on loopback.
func startAgent() (*agents.Process, error) {
	p := agents.Program{Name: "agent", Path: sandboxProgram, Log: "/rig/agent.log", Args: append([]string{"agent"}, agentFlags...)}
	agent, err := p.Start()
	if err != nil {
		return nil, err
	}
	return agent, agents.Await(context.Background(), agents.StartLimit, func(context.Context) error {
		resp, err := http.Get("http://127.0.0.1:28700/v1/health/agent")
		if err != nil {
			return err
		}
		if resp.StatusCode != http.StatusOK {
			err = errors.New(resp.Status)
		}
		return errors.Join(err, resp.Body.Close())
	}, agent)
}
