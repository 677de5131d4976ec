package config

import (
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/api/textfile"
)

// Redis holds the options of the Redis protocol.
type Redis struct {
	Address netip.AddrPort `opt:"redis.address"` // not valid: no listener
	Cluster bool           `opt:"redis.cluster"`
	Merge   string         `opt:"redis.merge" default:"off" rule:"off|auto"`

	Password     string `opt:"redis.password,reload" secret:"key"` // after loading, also that of PasswordFile
	PasswordFile string `opt:"redis.password_file,reload"`
	Plaintext    bool   `opt:"redis.plaintext"` // the port has no TLS, also beyond loopback

	Socket       string   `opt:"redis.socket"` // "": no unix socket
	SocketMode   FileMode `opt:"redis.socket_mode" default:"0660"`
	SocketGroup  string   `opt:"redis.socket_group"` // "": the agent's
	Transactions string   `opt:"redis.transactions" default:"multi-key" rule:"multi-key|single-key"`
}

func (r *Redis) check(l *loader, a API, insecure bool) {
	r.readPassword(l)
	switch {
	case !r.IsRemote(), l.isUnread("redis.plaintext"):
	case r.Plaintext:
		if r.Password == "" && r.PasswordFile == "" && !l.isUnread("redis.password") && !l.isUnread("redis.password_file") {
			l.fail("redis.plaintext", true, "needs a password, because other machines can reach "+r.Address.String()+": set redis.password, redis.password_file or "+EnvName("redis.password"))
		}
	case a.CertFile == "" && !insecure && !l.isUnread("api.tls.cert_file"):
		l.fail("redis.address", r.Address, "can be reached from other machines, and passwords and sessions would travel in clear: give the agent a certificate (api.tls.cert_file, api.tls.key_file), or take a loopback address; in a private network you may set redis.plaintext and redis.password instead")
	}
	if r.Socket != "" && !filepath.IsAbs(r.Socket) {
		l.fail("redis.socket", r.Socket, `must be an absolute path, as in "/run/rondel/redis.sock"`)
	}
	if r.SocketGroup != "" && r.Socket == "" {
		l.fail("redis.socket_group", r.SocketGroup, "needs redis.socket")
	}
	if r.Cluster && !r.Address.IsValid() {
		l.fail("redis.cluster", r.Cluster, "needs redis.address")
	}
}

// IsRemote reports whether the Redis port listens beyond loopback.
func (r *Redis) IsRemote() bool { return r.Address.IsValid() && !r.Address.Addr().IsLoopback() }

// maxPassword is the limit of a password in bytes. Before its login, a client can send only small commands.
const maxPassword = 4096

// readPassword takes the password from password_file, and checks it.
func (r *Redis) readPassword(l *loader) {
	name := "redis.password"
	if r.PasswordFile != "" {
		name = "redis.password_file"
		text, err := textfile.ReadFile(r.PasswordFile)
		lines := strings.FieldsFunc(string(text), func(c rune) bool { return c == '\r' || c == '\n' })
		lines = slices.DeleteFunc(lines, func(line string) bool { return strings.TrimSpace(line) == "" })
		switch {
		case r.Password != "":
			l.fail(name, r.PasswordFile, "cannot be used together with redis.password (set by "+l.origins.of("redis.password").String()+")")
		case err != nil:
			l.fail(name, r.PasswordFile, reason(err))
		case len(lines) != 1:
			l.fail(name, r.PasswordFile, "must contain one line with the password")
		default:
			r.Password = lines[0]
		}
		l.warnIfReadable(name, r.PasswordFile, l.origins[name])
	}
	if r.Password != strings.TrimSpace(r.Password) { // not trimmed, because clients may be sending it
		l.warn(name, nil, "the password begins or ends with white space, which clients have to send too: remove it if it is a mistake")
	}
	if len(r.Password) > maxPassword {
		l.fail(name, nil, fmt.Sprintf("the password is longer than %d bytes", maxPassword))
	}
}
