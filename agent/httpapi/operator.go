package httpapi

import (
	"cmp"
	"encoding/hex"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/rondel-project/rondel/agent/auth/secret"
	"github.com/rondel-project/rondel/agent/auth/token"
	"github.com/rondel-project/rondel/agent/httpapi/jsontext"
	"github.com/rondel-project/rondel/agent/mesh/member"
	"github.com/rondel-project/rondel/agent/ring"
	"github.com/rondel-project/rondel/agent/ring/snapshot"
	"github.com/rondel-project/rondel/api"
)

// raft serves what concerns the cluster's Raft servers.
type raft struct{ *Server }

func (s raft) leader(r *request) (any, error) {
	c, err := s.o.Raft.Configuration(r.Context())
	leader := ""
	for _, server := range c.Servers {
		if server.Leader {
			leader = server.Address
		}
	}
	return leader, err
}

func (s raft) peers(r *request) (any, error) {
	c, err := s.o.Raft.Configuration(r.Context())
	out := []string{}
	for _, server := range c.Servers {
		out = append(out, server.Address)
	}
	slices.SortFunc(out, member.CompareNames)
	return out, err
}

func (s raft) configuration(r *request) (any, error) {
	c, err := s.o.Raft.Configuration(r.Context())
	c.Servers = list(slices.Clone(c.Servers))
	slices.SortFunc(c.Servers, func(a, b api.RaftServer) int {
		return cmp.Or(member.CompareNames(a.Node, b.Node), cmp.Compare(a.ID, b.ID))
	})
	return c, err
}

func (s raft) removePeer(r *request) (any, error) {
	id := r.query.Get("id")
	if id == "" {
		return nil, badRequest("?id= is missing: the name or id of the member to remove")
	}
	return nil, s.o.Raft.RemovePeer(r.Context(), id)
}

func (s raft) transferLeader(r *request) (any, error) {
	return s.o.Raft.TransferLeader(r.Context(), r.query.Get("id"))
}

func (s raft) recover(r *request) (any, error) {
	lost := strings.FieldsFunc(r.query.Get("lost"), func(c rune) bool { return c == ',' })
	out, err := s.o.Raft.Recover(r.Context(), lost)
	out.Members, out.Lost = list(out.Members), list(out.Lost)
	return out, err
}

func (s *Server) settings(r *request) (any, error) {
	out, err := s.o.Settings.Settings(r.Context())
	out.Files, out.Pending = list(out.Files), list(out.Pending)
	return out, err
}

func (s *Server) settingsSet(r *request) (any, error) {
	text, err := r.readJSON()
	if err != nil {
		return nil, err
	}
	members, err := jsontext.Members(text, "settings")
	if err != nil {
		return nil, err
	}
	values := map[string]string{}
	for _, m := range members {
		value := string(m.Value) // a number
		if m.Value[0] == '"' {
			if err := jsontext.ReadString(m.Value, &value); err != nil {
				return nil, jsontext.FieldError("settings", m.Name, err)
			}
		}
		values[m.Name] = value
	}
	if len(values) == 0 {
		return nil, badRequest(`the body is empty; want a JSON object of options and values, like {"session.replicas": 1}`)
	}
	out, err := s.o.Settings.Set(r.Context(), values)
	out.Files, out.Pending = list(out.Files), list(out.Pending)
	return out, err
}

func (s *Server) secretInstall(r *request) (any, error) {
	var secret string
	if err := r.readObject("keyring", jsontext.Field{Name: "Secret", Into: &secret}); err != nil {
		return nil, err
	}
	return s.o.Secrets.InstallSecret(r.Context(), secret)
}

// tokens serves the list of API tokens.
type tokens struct{ *Server }

// defaultTokenTTL is the lifetime of a token that is created without one.
const defaultTokenTTL = 30 * 24 * time.Hour

// list returns the tokens that have neither expired nor ended with their secret.
func (s tokens) list(*request) (any, error) {
	now, secrets, out := s.o.Gate.Now().Unix(), s.o.Keyring.Get(), []api.Token{}
	for _, t := range s.o.Ring.Table().Tokens.List {
		if t.Expires > now && slices.ContainsFunc(secrets, func(s secret.Secret) bool { return s.ID() == t.Secret }) {
			out = append(out, apiToken(t))
		}
	}
	return out, nil
}

func apiToken(t ring.Token) api.Token {
	return api.Token{
		ID: token.ID(t.ID).String(), Name: t.Name, Role: token.Role(t.Role).String(),
		Expires: time.Unix(t.Expires, 0).UTC(), Revoked: t.Revoked,
	}
}

func (s tokens) create(r *request) (any, error) {
	var roleName, name string
	ttl := defaultTokenTTL
	err := r.readObject("token",
		jsontext.Field{Name: "Role", Into: &roleName},
		jsontext.Field{Name: "Name", Into: &name},
		jsontext.Field{Name: "TTL", Into: lifetime(&ttl)},
	)
	if err != nil {
		return nil, err
	}
	role, err := token.ParseRole(roleName)
	switch {
	case err != nil:
		return nil, badRequest("token: Role: %s", err)
	case len(name) > ring.MaxTokenName:
		return nil, badRequest("token: Name: %d bytes long, at most %d are allowed", len(name), ring.MaxTokenName)
	case s.rules.Load().anonymous == token.Operator:
		return nil, failure(http.StatusConflict, api.CodeConflict, "this cluster is insecure and needs no tokens; give it a secret, and take insecure out of its configuration")
	}
	created, signer := token.New(role, s.o.Gate.Now().Add(ttl)), s.o.Keyring.Get()[0]
	entry := ring.Token{ID: created.ID, Role: uint8(role), Expires: created.Expires.Unix(), Name: name, Secret: signer.ID()}
	if err := s.o.Tokens.PutToken(r.Context(), entry); err != nil {
		return nil, err
	}
	out := apiToken(entry)
	out.Token = created.Sign(signer)
	return out, nil
}

func (s tokens) revoke(r *request) (any, error) {
	var id token.ID
	var entry ring.Token
	b, err := hex.DecodeString(r.names[0])
	found := err == nil && len(b) == len(id)
	if found {
		entry, found = s.o.Ring.Table().Tokens.Find([8]byte(b))
	}
	if !found {
		return nil, failure(http.StatusNotFound, api.CodeNotFound, "there is no token with that id; `rondel token list` shows all")
	}
	entry.Revoked = true
	return nil, s.o.Tokens.PutToken(r.Context(), entry)
}

func (s *Server) snapshotSave(r *request) (any, error) {
	file, err := s.o.Snapshots.Snapshot()
	if err != nil {
		return nil, err
	}
	out := response{status: http.StatusOK, body: file}
	out.setField("Cache-Control", "no-store")
	out.setField("Content-Type", "application/octet-stream")
	out.setField("Content-Disposition", `attachment; filename="rondel.snapshot"`)
	out.write(r.w, r.Method)
	return nil, nil
}

func (s *Server) snapshotRestore(r *request) (any, error) {
	force, err := r.flag("force")
	if err != nil {
		return nil, err
	}
	file, err := r.readBody(snapshot.MaxSize)
	if errors.Is(err, errBodyTooLarge) {
		return nil, failure(http.StatusRequestEntityTooLarge, api.CodeTooLarge, "the body is larger than any snapshot")
	}
	if err != nil {
		return nil, err
	}
	return s.o.Snapshots.Restore(r.Context(), file, force, s.o.Config.Check)
}
