package config

import (
	"net/netip"
	"os"
	"reflect"
	"slices"

	"github.com/rondel-project/rondel/agent/auth/secret"
	"github.com/rondel-project/rondel/agent/internal/option"
)

// warnOfReadableSecrets warns of a configuration file with a secret that other users
// can read.
func (l *loader) warnOfReadableSecrets(file string) {
	for _, f := range option.Fields(reflect.TypeFor[Runtime]()) {
		if at, written := l.source[f.Name]; written && f.Secret == option.SecretKey {
			l.warnIfReadable(f.Name, file, at)
		}
	}
}

func (l *loader) warnIfReadable(name, file string, at Origin) {
	info, err := os.Stat(file)
	if err == nil && info.Mode().IsRegular() && info.Mode().Perm()&0o077 != 0 {
		l.warnings = append(l.warnings, Problem{Origin: at, Option: name, Rule: "other users of this machine can read " + file + ", and with it all sessions: chmod 600 " + file})
	}
}

// checkSecrets gathers the secrets of all options, the one that signs first. Without
// any, an agent that others can reach does not start.
func (j *Join) checkSecrets(l *loader, bind netip.Addr) {
	all := append(slices.Clone(j.Secrets), j.Encrypt...)
	unread := l.isUnread("secret") || l.isUnread("encrypt")
	if j.SecretFile != "" {
		list, err := secret.ReadFile(j.SecretFile)
		if err != nil {
			l.fail("secret_file", j.SecretFile, err.Error())
			unread = true
		}
		all = append(all, list...)
		l.warnIfReadable("secret_file", j.SecretFile, l.origins["secret_file"])
	}
	j.Secrets = nil
	for _, s := range all {
		if !slices.Contains(j.Secrets, s) {
			j.Secrets = append(j.Secrets, s)
		}
	}
	switch {
	case unread:
	case len(all) > 0:
		if j.Insecure {
			l.warn("insecure", true, "has no effect, because there is a secret")
		}
		j.Insecure = false
	case j.Insecure:
		j.Secrets = []secret.Secret{secret.Known()}
	case !bind.IsLoopback() && !l.isUnread("bind"):
		l.fail("secret", nil, "is missing, and other machines can reach this agent on "+bind.String()+
			"; add this line with a new random secret to the configuration of all agents: "+secret.New().Line())
	}
}
