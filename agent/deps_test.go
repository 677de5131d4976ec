package agent_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"
)

const module = "github.com/rondel-project/rondel"

// mayImport lists the packages of this repository that a package may import. A name that
// ends in "/*" stands for all packages below it, "." for the program itself. A missing
// import is a mistake, or a decision that belongs here.
const mayImport = `
.: command command/term
api:
api/pemfile:
api/textfile:
api/unit:
api/sessions: api
api/sessions/gorilla: api/sessions
examples/go: api/sessions
scripts/apps:
scripts/bench/*: api internal/agents internal/lan scripts/bench/load scripts/bench/peers scripts/bench/report
scripts/chaos: api internal/agents scripts/bench/report
scripts/man: command
scripts/clients/cluster: command command/term internal/agents
command: command/* agent/version agent/config agent
command/*: api command/flags command/term
command/agent: agent/config agent/load agent/version command/flags command/term command/settings
command/config: agent/config api command/flags command/term
command/demo: api command/flags command/term command/demo/*
command/demo/*: api
command/demo/page: command/demo/machines
command/demo/machines: agent/secret api command/demo/shop internal/agents
command/deploy: agent/catalog/outcomes api command/flags command/term
command/flags: api command/term
command/drain: api command/flags command/handover command/term
command/doctor: agent/config agent/status/doctor api command/flags command/settings command/term
command/group: command/flags command/term
command/handover: api command/term
command/keyring: agent/secret api command/flags command/term
command/keygen: agent/secret command/flags command/term
command/leave: api command/flags command/handover command/term
command/ring: api command/flags command/handover command/term
command/session: agent/backend/sql api command/flags command/session/rediscopy command/term
command/session/rediscopy:
command/services: agent/config api command/flags command/term
command/settings: agent/config command/flags
command/term:
command/snapshot: agent/snapshot api command/flags command/term
command/validate: agent/backend/file agent/config command/flags command/settings command/term
command/version: agent/version command/flags command/term
agent: api agent/*
agent/accesslog:
agent/acme:
agent/backend: agent/session
agent/backend/*: agent/session agent/backend
agent/catalog/outcomes: agent/member
agent/catalog: agent/catalog/outcomes agent/member agent/load agent/check api
agent/certs:
agent/check: api
agent/config: agent/cluster/vip/link agent/accesslog agent/backend/sql agent/catalog agent/check agent/datadir agent/proxy/login agent/proxy/route agent/secret api
agent/cluster: agent/cluster/vip api agent/catalog agent/config agent/consensus agent/datadir agent/gossip agent/leader agent/member agent/replicate/engine agent/ring agent/rpc agent/secret agent/snapshot agent/telemetry agent/version agent/wire
agent/cluster/vip: agent/cluster/vip/link agent/rpc
agent/cluster/vip/link:
agent/consensus: agent/member agent/ring
agent/datadir: agent/datadir/format1 agent/member agent/ring
agent/datadir/format1: agent/member agent/session
agent/entries: api agent/member agent/catalog agent/check agent/config agent/proxy/route agent/replicate/engine agent/ring agent/rpc agent/wire
agent/frontend: agent/catalog/outcomes agent/cluster/vip/link agent/http3 agent/trace api agent/accesslog agent/acme agent/catalog agent/certs agent/config agent/gossip agent/load agent/member agent/proxy agent/proxy/* agent/replicate/engine agent/ring agent/rpc agent/secret agent/session agent/telemetry agent/tunnel agent/wire
agent/gossip: agent/member agent/secret
agent/http1:
agent/http1/translate: agent/http1
agent/http2: agent/http1/translate
agent/http3: agent/http1/translate
agent/httpapi: agent/httpapi/* agent/config api agent/member agent/ring agent/session agent/http1 agent/secret agent/snapshot agent/token agent/version agent/status/verdict
agent/httpapi/overview: api agent/status/verdict
agent/httpapi/*: api agent/http1 agent/httpapi/jsontext
agent/httpapi/listener: agent/certs agent/config
agent/internal/*:
agent/leader: agent/member agent/ring
agent/lifecycle: agent/member agent/rpc agent/wire
agent/load:
agent/member:
agent/proxy: agent/trace agent/proxy/* agent/member agent/accesslog
agent/proxy/affinity: agent/member agent/http1 agent/proxy/balance agent/proxy/route
agent/proxy/balance: agent/member agent/proxy/route agent/proxy/upstream
agent/proxy/compress: agent/http1 agent/proxy/route
agent/proxy/fastcgi: agent/http1 agent/proxy/files agent/proxy/route agent/proxy/spool
agent/proxy/files: agent/proxy/route agent/http1 agent/proxy/compress agent/proxy/header
agent/proxy/forward: agent/proxy/fastcgi agent/proxy/spool agent/trace agent/proxy/compress agent/proxy/header agent/proxy/listener agent/proxy/route agent/proxy/tunnel agent/proxy/upstream agent/http1 agent/http2 agent/accesslog
agent/proxy/header: agent/proxy/route agent/proxy/listener agent/http1
agent/proxy/listener: agent/http3 agent/proxy/route agent/proxy/upstream agent/proxyproto
agent/proxy/login: agent/http1 agent/proxy/header agent/proxy/route
agent/proxy/ratelimit: agent/proxy/route
agent/proxy/route: agent/member agent/http1 agent/proxy/upstream
agent/proxy/server: agent/proxy/fastcgi agent/proxy/forward agent/proxy/header agent/proxy/listener agent/proxy/route agent/proxy/tunnel agent/proxy/upstream agent/http1 agent/http2 agent/http3
agent/proxy/spool:
agent/proxy/tunnel: agent/accesslog agent/http1 agent/proxy/upstream
agent/proxy/upstream: agent/member agent/http1 agent/http2 agent/proxyproto
agent/proxyproto:
agent/replicate: agent/replicate/restart agent/backend agent/member agent/ring agent/session agent/replicate/catchup agent/replicate/copies agent/replicate/message agent/replicate/replica agent/replicate/takeover agent/replicate/touch agent/replicate/transfer agent/replicate/keystate agent/replicate/once agent/replicate/standing agent/replicate/expiry agent/replicate/readlease
agent/replicate/*: agent/backend agent/member agent/ring agent/session agent/replicate agent/replicate/*
agent/replicate/expiry: agent/member agent/ring agent/session agent/replicate/message agent/replicate/replica
agent/replicate/once: agent/ring agent/session
agent/replicate/standing: agent/member agent/ring
agent/replicate/readlease: agent/member agent/ring agent/session agent/replicate/message agent/replicate/replica
agent/replicate/keystate: agent/ring agent/session
agent/replicate/message: agent/ring agent/session
agent/replicate/catchup: agent/member agent/ring agent/session agent/replicate/message agent/replicate/replica agent/replicate/touch agent/replicate/transfer
agent/replicate/copies: agent/member agent/ring agent/session agent/replicate/message agent/replicate/replica agent/replicate/transfer
agent/replicate/replica: agent/replicate/standing agent/session/keyvalue agent/backend agent/member agent/ring agent/session agent/replicate/message
agent/replicate/restart: agent/member agent/ring agent/session agent/replicate/replica
agent/replicate/takeover: agent/member agent/ring agent/session agent/replicate/message agent/replicate/replica
agent/replicate/transfer: agent/member agent/ring agent/session agent/replicate/message agent/replicate/replica
agent/replicate/touch: agent/backend agent/member agent/ring agent/session agent/replicate/message agent/replicate/replica
agent/ring: agent/member
agent/rpc: agent/wire
agent/secret:
agent/services: agent/proxy/fastcgi agent/proxy/listener agent/proxy/route agent/proxy/spool api agent/catalog agent/check agent/config agent/httpapi agent/member agent/proxyproto agent/rpc agent/tunnel agent/wire
agent/redis: agent/redis/fair agent/redis/monitor agent/redis/topology agent/redis/rejected agent/redis/settings agent/member agent/ring agent/redis/command agent/redis/eval agent/redis/script agent/redis/glob agent/redis/merge agent/redis/merge/history agent/redis/pubsub agent/redis/resp agent/replicate/engine agent/session agent/telemetry agent/token
agent/redis/command: agent/session/keyvalue agent/redis/glob agent/redis/rejected agent/redis/resp agent/redis/script
agent/redis/eval: agent/redis/command agent/redis/fair agent/redis/resp agent/redis/script agent/rpc agent/session agent/wire
agent/redis/script: agent/redis/resp
agent/redis/monitor: agent/redis/command agent/redis/pubsub
agent/redis/topology: agent/member agent/redis/resp agent/ring agent/session
agent/redis/rejected:
agent/redis/resp:
agent/redis/settings: agent/redis/glob agent/redis/pubsub
agent/redis/glob:
agent/redis/fair:
agent/redis/merge:
agent/redis/merge/history: agent/redis/merge agent/session
agent/redis/pubsub: agent/redis/fair agent/redis/glob agent/rpc agent/session agent/wire
agent/session: agent/member agent/ring agent/session/keyvalue
agent/session/keyvalue:
agent/sessions/saved: agent/replicate/restart agent/ring
agent/sessions: agent/sessions/saved agent/session/keyvalue api agent/backend agent/backend/* agent/config agent/datadir agent/load agent/member agent/replicate/engine agent/replicate/replica agent/ring agent/rpc agent/session agent/store agent/telemetry agent/wire
agent/snapshot: api agent/ring
agent/status: api agent/catalog agent/cluster agent/config agent/entries agent/frontend agent/lifecycle agent/load agent/member agent/redis agent/ring agent/sessions agent/status/verdict agent/telemetry agent/token
agent/status/doctor: api agent/catalog agent/certs agent/check agent/config agent/gossip agent/member agent/rpc agent/status/verdict agent/wire
agent/status/verdict: agent/leader agent/member agent/ring
agent/store:
agent/telemetry:
agent/token: agent/secret
agent/trace: agent/accesslog agent/version
agent/tunnel: agent/member agent/tunnel/mux agent/wire
agent/tunnel/mux:
agent/ui:
agent/version:
agent/wire: agent/member agent/secret
internal/agents: api
internal/lan: internal/agents
internal/leaktest:
website/build:
`

// readers read what people write. Every package may import them, so that none has its own parser.
var readers = []string{"api/pemfile", "api/textfile", "api/unit"}

// allowedImports parses mayImport.
func allowedImports() map[string][]string {
	out := map[string][]string{}
	for line := range strings.Lines(strings.TrimSpace(mayImport)) {
		name, allowed, _ := strings.Cut(line, ":")
		out[strings.TrimPrefix(name, ".")] = strings.Fields(allowed)
	}
	return out
}

// chosen lists every library that the product may use.
var chosen = []string{
	"github.com/andybalholm/brotli", "github.com/cespare/xxhash/v2", "github.com/go-sql-driver/mysql", "github.com/gorilla/sessions", "github.com/hashicorp/go-hclog", "github.com/hashicorp/hcl/v2", "github.com/hashicorp/memberlist",
	"github.com/hashicorp/raft", "github.com/hashicorp/raft-wal", "github.com/jackc/pgx/v5", "github.com/klauspost/compress", "github.com/mitchellh/cli", "github.com/prometheus/client_golang", "github.com/prometheus/client_model", "github.com/prometheus/common", "github.com/quic-go/qpack", "github.com/quic-go/quic-go",
	"github.com/shirou/gopsutil/v4", "github.com/zclconf/go-cty", "golang.org/x/net", "golang.org/x/sync", "golang.org/x/sys", "golang.org/x/term", "golang.org/x/time",
	"github.com/tg123/go-htpasswd", "github.com/yuin/gopher-lua", "github.com/hashicorp/go-metrics", "github.com/hashicorp/go-msgpack/v2",
	"github.com/mdlayher/arp", "github.com/mdlayher/ndp", "github.com/mdlayher/packet", "github.com/mholt/acmez/v3", "github.com/vishvananda/netlink",
	"go.opentelemetry.io/proto/otlp", "google.golang.org/protobuf",
	"github.com/alecthomas/chroma/v2", "github.com/yuin/goldmark", "github.com/yuin/goldmark-highlighting/v2", // the website
	"github.com/gomodule/redigo",        // session import and export
	"github.com/anishathalye/porcupine", // scripts/chaos
}

type listed struct {
	ImportPath string
	Dir        string
	Imports    []string
	GoFiles    []string
}

func packages(t *testing.T) []listed {
	t.Helper()
	cmd := exec.Command("go", "list", "-json=ImportPath,Dir,Imports,GoFiles", "./...")
	cmd.Dir = ".."
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	text, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list: %v\n%s", err, stderr.String())
	}
	var out []listed
	dec := json.NewDecoder(bytes.NewReader(text))
	for {
		var p listed
		err := dec.Decode(&p)
		if errors.Is(err, io.EOF) {
			return out
		}
		if err != nil {
			t.Fatal(err)
		}
		out = append(out, p)
	}
}

func relative(importPath string) (name string, ours bool) {
	if importPath == module {
		return "", true
	}
	return strings.CutPrefix(importPath, module+"/")
}

func TestImports_followTheTable(t *testing.T) {
	t.Parallel()
	table := allowedImports()
	used := map[string]bool{} // "package pattern"
	for _, p := range packages(t) {
		from, _ := relative(p.ImportPath)
		if len(p.GoFiles) == 0 || forTests(from) {
			continue
		}
		line, ok := rule(table, from)
		allowed := table[line]
		if !ok {
			t.Errorf("%s has no line in the table of agent/deps_test.go: say there what it may import", from)
			continue
		}
		for _, imported := range p.Imports {
			to, ours := relative(imported)
			for _, pattern := range allowed {
				if ours && matches(pattern, to) {
					used[line+" "+pattern] = true
				}
			}
			switch {
			case !ours && strings.Contains(strings.Split(imported, "/")[0], "."):
				if !slices.ContainsFunc(chosen, func(lib string) bool { return imported == lib || strings.HasPrefix(imported, lib+"/") }) {
					t.Errorf("%s imports %s, which is not among the chosen libraries", from, imported)
				}
			case !ours, strings.HasPrefix(from, "agent") && strings.HasPrefix(to, "agent/internal/"), strings.HasPrefix(to, from+"/internal/"):
			case slices.Contains(readers, to):
			case forTests(to):
				t.Errorf("%s imports %s, which is for tests only", from, to)
			case !slices.ContainsFunc(allowed, func(pattern string) bool { return matches(pattern, to) }):
				t.Errorf("%s may not import %s: it may import %s; what it needs it declares as an interface of its own", from, to, strings.Join(allowed, ", "))
			}
		}
	}
	for name, allowed := range table {
		for _, pattern := range allowed {
			if !used[name+" "+pattern] {
				t.Errorf("%s does not import %s any more: take that out of the table of agent/deps_test.go", name, pattern)
			}
		}
	}
}

// forTests reports whether a package is named as one that only tests import. Such a package
// may import anything.
func forTests(name string) bool {
	return slices.ContainsFunc(strings.Split(name, "/"), func(part string) bool { return len(part) > len("test") && strings.HasSuffix(part, "test") })
}

// rule returns the line for a package, or the one for the closest folder above it.
func rule(table map[string][]string, name string) (line string, ok bool) {
	if _, ok := table[name]; ok {
		return name, true
	}
	for dir := path.Dir(name); dir != "." && dir != "/"; dir = path.Dir(dir) {
		if _, ok := table[dir+"/*"]; ok {
			return dir + "/*", true
		}
	}
	return "", false
}

func matches(pattern, name string) bool {
	if folder, ok := strings.CutSuffix(pattern, "/*"); ok {
		return strings.HasPrefix(name, folder+"/")
	}
	return pattern == name
}

func TestPackages_haveDocGo(t *testing.T) {
	t.Parallel()
	for _, p := range packages(t) {
		example := strings.HasPrefix(p.ImportPath, module+"/examples/") // one file that is shown as a whole
		if len(p.GoFiles) > 0 && !example && !slices.Contains(p.GoFiles, "doc.go") {
			t.Errorf("%s has no doc.go that says what it owns, promises and does not do", p.ImportPath)
		}
	}
}
