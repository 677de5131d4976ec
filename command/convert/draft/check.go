package draft

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/api/textfile"
)

// maxConditional is the limit of a configuration.
const maxConditional = 1000

// Result is a converted configuration.
type Result struct {
	Text []byte
	// Differences are the notes that count, and Notes the minor ones, each in the order of their lines.
	Differences, Notes []Note
}

// Write returns the file for a configuration, which it changes.
func Write(c *Config) (Result, error) {
	b := build(c)
	if n := len(slices.DeleteFunc(slices.Clone(b.routes), func(r *route) bool { return !r.isConditional() })); n > maxConditional {
		return Result{}, fmt.Errorf("%s needs %d routes with a pattern or a condition, and an agent takes %d: convert fewer servers", c.From, n, maxConditional)
	}
	b.share()
	const rounds = 8 // a repair may uncover further problems
	for round := 1; ; round++ {
		text := b.text()
		if len(text) > textfile.MaxSize {
			return Result{}, fmt.Errorf("%s: the result would be larger than the %d MiB that a configuration file may have", c.From, textfile.MaxSize>>20)
		}
		problems, err := Check(text)
		if err != nil {
			return Result{}, err
		}
		if len(problems) == 0 {
			differences := slices.DeleteFunc(sorted(b.notes), func(n Note) bool { return n.Minor })
			return Result{text, differences, slices.DeleteFunc(sorted(b.notes), func(n Note) bool { return !n.Minor })}, nil
		}
		if p := problems[0]; !b.repair(problems) || round == rounds {
			return Result{}, fmt.Errorf("%s has no valid translation: %s: %s", c.From, p.Option, p.Rule)
		}
	}
}

// Check returns what an agent on this machine would reject in a file, apart from the options that it takes from other files.
func Check(text []byte) (config.Problems, error) {
	f, err := os.CreateTemp("", "rondel-convert-*.hcl")
	if err != nil {
		return nil, fmt.Errorf("check the result: %w", err)
	}
	defer func() { _ = os.Remove(f.Name()) }()
	_, err = f.Write(text)
	if err = errors.Join(err, f.Close()); err != nil {
		return nil, fmt.Errorf("check the result: %w", err)
	}
	_, err = config.Load(config.Options{
		Paths: []string{f.Name()},
		Flags: []config.Setting{{Option: "dev", Value: "true", Flag: "-dev"}},
		Host:  config.Host{Name: "convert"},
	})
	if problems, ok := errors.AsType[config.Problems](err); ok {
		return problems, nil
	}
	return nil, err
}

// repair takes back what has problems. It reports whether that has changed anything.
func (b *builder) repair(problems config.Problems) (changed bool) {
	byName, byService := map[string][]*route{}, map[string][]*route{}
	for _, r := range b.routes {
		byName[r.name], byService[r.Service] = append(byName[r.name], r), append(byService[r.Service], r)
	}
	denied := map[*route]bool{}
	for _, p := range problems {
		kind, rest, _ := strings.Cut(p.Option, ".")
		name, option, _ := strings.Cut(rest, ".")
		routes := byName[name]
		switch {
		case kind == "route":
		case kind == "service":
			routes, option = byService[name], "its service"
		case name == "instance_tls":
			changed = b.repairTLS(option, p) || changed
			continue
		default:
			changed = b.repairProxy(name, p) || changed
			continue
		}
		for _, r := range routes {
			if !denied[r] {
				denied[r] = true
				changed = b.deny(r, strings.TrimSpace(option+" "+p.Rule)) || changed
			}
		}
	}
	return changed
}

// deny makes a route reject its requests. If it does so already, its conditions are at fault, and it rejects more.
func (b *builder) deny(r *route, reason string) bool {
	denial := Body{Status: 403}
	switch {
	case Key(r.Body) != Key(denial):
		r.Body = denial
	case !r.When.isZero():
		if r.When = (When{}); r.Pattern == nil {
			r.Pattern = everyPath
		}
	default:
		return false
	}
	b.note(r, r.At, "its requests are denied, because the route would be invalid: "+reason)
	return true
}

// repairTLS takes an option such as "shop.ca_file" out of instance_tls. What was verified stays so.
func (b *builder) repairTLS(option string, p config.Problem) bool {
	name, option, _ := strings.Cut(option, ".")
	s := &b.Services[slices.IndexFunc(b.Services, func(s Service) bool { return s.Name == name })]
	before := s.TLS
	switch option {
	case "ca_file":
		s.TLS.CAFile = ""
	case "server_name":
		s.TLS.ServerName = ""
	default:
		s.TLS.CertFile, s.TLS.KeyFile = "", ""
	}
	b.notes = append(b.notes, Note{Place: s.At, Text: fmt.Sprintf("the handshake may fail until you set %s in instance_tls %q: it %s", option, name, p.Rule)})
	return s.TLS != before
}

func (b *builder) repairProxy(option string, p config.Problem) bool {
	before := Key(b.Proxy, b.Proxy.request, b.Proxy.response, b.Proxy.maxBody)
	switch option {
	case "headers", "limits": // the routes have them again, and only those at fault are denied
		b.Proxy.request, b.Proxy.response, b.Proxy.maxBody = nil, nil, ""
	case "http":
		b.Proxy.HTTP = ""
		b.notes = append(b.notes, Note{Place: b.Proxy.At, Text: "there is no listener for HTTP until you set proxy.http: it " + p.Rule})
	case "https", "cert_file", "certificate":
		if b.Proxy.Disabled = true; b.Proxy.RedirectHTTPS { // HTTP would serve what was meant for HTTPS
			b.Proxy.HTTP = ""
		}
		b.notes = append(b.notes, Note{Place: b.Proxy.At, Text: "there is no listener for HTTPS until you set proxy.https: it " + p.Rule})
	}
	return before != Key(b.Proxy, b.Proxy.request, b.Proxy.response, b.Proxy.maxBody)
}
