package config

import (
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/rondel-project/rondel/agent/internal/option"
	"github.com/rondel-project/rondel/api"
)

// Setting is one option as text, from a flag or a variable. Option is a
// path such as session.ttl, or "service" for NAME:PORT, or "proxy_port" and
// "redis_port", which set the port of a listener and leave its address at the
// default. A list that is set again grows.
type Setting struct {
	Option string
	Value  string
	Flag   string // "-bind"; how a problem names the place
}

func (l *loader) readFlags(settings []Setting) {
	l.source = Origins{}
	for _, s := range settings {
		l.set(s.Option, s.Value, Origin{Source: "flag " + s.Flag})
	}
}

const envPrefix = "RONDEL_"

// readEnvironment reads RONDEL_… variables: RONDEL_NODE_NAME is node_name,
// RONDEL_SESSION_TTL is session.ttl, lists are comma separated, RONDEL_SERVICE
// is the flag -service. Unknown ones are warnings: container platforms set
// variables of that form for every container named rondel.
func (l *loader) readEnvironment(environ []string) {
	l.source = Origins{}
	names := map[string]string{EnvName("service"): "service"}
	for _, f := range option.Fields(reflect.TypeFor[file]()) {
		if f.Kind == option.Attribute {
			names[EnvName(f.Name)] = f.Name
		}
	}
	for _, entry := range slices.Sorted(slices.Values(environ)) {
		variable, value, _ := strings.Cut(entry, "=")
		if !strings.HasPrefix(variable, envPrefix) || isClientVariable(variable) {
			continue
		}
		value = strings.TrimSpace(value) // files of variables leave CR and spaces
		at := Origin{Source: "environment " + variable}
		switch name := names[variable]; name {
		case "":
			l.warnings = append(l.warnings, Problem{Origin: at, Rule: "is not a known variable, and has no effect"})
		case "service":
			for _, text := range option.Split(value) {
				l.set(name, text, at)
			}
		default:
			l.set(name, value, at)
		}
	}
}

// EnvName returns the environment variable of an option.
func EnvName(option string) string {
	return envPrefix + strings.ToUpper(strings.ReplaceAll(option, ".", "_"))
}

// isClientVariable reports whether a variable is read by the commands that talk
// to an agent rather than by the agent.
func isClientVariable(name string) bool {
	return slices.Contains([]string{api.EnvAddress, api.EnvToken, api.EnvCACert, api.EnvClientCert, api.EnvClientKey}, name)
}

// set sets an option to the value of a flag or a variable.
func (l *loader) set(name, text string, at Origin) {
	switch name {
	case "service":
		l.addService(text, at)
		return
	case "proxy_port", "redis_port":
		name = map[string]string{"proxy_port": "proxy.http", "redis_port": "redis.address"}[name]
		if port, err := listenerPort(text); err == nil {
			text = port
		} else {
			l.unread[name] = Problem{Origin: at, Option: name, Value: show(name, text), Rule: err.Error()}
			return
		}
	}
	field := l.attribute(name)
	if !field.IsValid() {
		l.problems = append(l.problems, Problem{Origin: at, Option: name, Rule: "is not an option"})
		return
	}
	before := reflect.Value{}
	if _, again := l.source[name]; again && field.Kind() == reflect.Slice {
		before = reflect.AppendSlice(reflect.Zero(field.Type()), field)
	}
	l.assign(field, name, show(name, text), at, text)
	option.Respell(reflect.ValueOf(&l.file).Elem())
	if before.IsValid() && !l.isUnread(name) {
		field.Set(reflect.AppendSlice(before, field))
	}
}

// listenerPort turns a port into the text of a listener on the default address.
func listenerPort(text string) (string, error) {
	port, err := strconv.ParseUint(strings.TrimSpace(text), 10, 16)
	if err != nil {
		return "", errors.New("must be a port between 0 and 65535")
	}
	return ":" + strconv.FormatUint(port, 10), nil
}

// addService reads "shop:8080" or "shop:/run/shop.sock". The id of a second instance of a service
// includes the port or the socket.
func (l *loader) addService(text string, at Origin) {
	refuse := func(rule string) {
		l.problems = append(l.problems, Problem{Origin: at, Option: "service", Value: show("service", text), Rule: rule})
	}
	name, digits, _ := strings.Cut(text, ":")
	port, err := strconv.ParseUint(digits, 10, 16)
	socket := ""
	if strings.HasPrefix(digits, "/") {
		socket, err = digits, nil
	}
	if errors.Is(err, strconv.ErrSyntax) || !option.IsName(name) {
		refuse(`must be NAME:PORT, as in "shop:8080"`)
		return
	}
	if socket == "" && (err != nil || port == 0) {
		refuse("must have a port between 1 and 65535")
		return
	}
	if _, err := netip.ParseAddr(name); err == nil || name == "localhost" {
		l.warnings = append(l.warnings, Problem{Origin: at, Option: "service", Value: show("service", text), Rule: fmt.Sprintf(
			`defines a service with the name %q and an instance at port %d of this machine; write its name there, as in "shop:%d"`, name, port, port)})
	}
	id := name
	if _, taken := l.source["service."+id]; taken {
		id = fmt.Sprintf("%s-%d", name, port)
		if socket != "" {
			id = api.ServiceRegistration{Name: name, Socket: socket}.DefaultID()
		}
	}
	if _, taken := l.source["service."+id]; taken {
		refuse("is given twice")
		return
	}
	block := l.block("service", id).Addr().Interface().(*service)
	block.Name, block.Port, block.Socket = name, int(port), socket
	for _, path := range []string{"service." + id, "service." + id + ".port", "service." + id + ".socket"} {
		l.origins[path], l.source[path] = at, at
	}
}
