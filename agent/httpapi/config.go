package httpapi

import (
	"net/http"
	"strconv"

	"github.com/rondel-project/rondel/agent/auth/token"
	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/httpapi/jsontext"
	"github.com/rondel-project/rondel/api"
)

// entries serves the cluster's configuration.
type entries struct{ *Server }

func (s entries) list(r *request) (any, error) {
	return s.redact(r, s.o.Config.Entries(r.names[0])), nil
}

// redact hides secrets from clients who are not operators. Operators write again
// what they have read.
func (s entries) redact(r *request, list []api.ConfigEntry) []api.ConfigEntry {
	if s.authorize(r, token.Operator) != nil {
		for i, e := range list {
			list[i].Options = config.HideEntry(e.Kind, e.Options)
		}
	}
	return list
}

func (s entries) versions(r *request) (any, error) {
	all := s.o.Config.Versions(r.names[0], r.names[1])
	if len(all) == 0 {
		return nil, failure(http.StatusNotFound, api.CodeNotFound, "there is no entry %s %s; `rondel config list` shows all", r.names[0], r.names[1])
	}
	return s.redact(r, all), nil
}

func (s entries) read(r *request) (any, error) {
	all, err := s.versions(r)
	if err != nil {
		return nil, err
	}
	if now := all.([]api.ConfigEntry)[0]; !now.Deleted {
		return now, nil
	}
	return nil, failure(http.StatusNotFound, api.CodeNotFound, "the entry %s %s was deleted; `rondel config versions %[1]s %[2]s` shows what it was", r.names[0], r.names[1])
}

// configFields are the fields of a change of one entry.
func configFields(w *api.ConfigWrite) []jsontext.Field {
	return []jsontext.Field{{Name: "Options", Into: &w.Options}, {Name: "Version", Into: &w.Version}}
}

func (s entries) put(r *request) (any, error) {
	w := api.ConfigWrite{Kind: r.names[0], Name: r.names[1]}
	if err := r.readObject("entry", configFields(&w)...); err != nil {
		return nil, err
	}
	if w.Options == nil {
		return nil, badRequest(`entry: Options is missing; want them as in a JSON file, like {"Options": {"host": "shop.example.com"}}`)
	}
	return s.change(r, w)
}

func (s entries) delete(r *request) (any, error) {
	w := api.ConfigWrite{Kind: r.names[0], Name: r.names[1], Delete: true}
	if text := r.query.Get("version"); text != "" {
		version, err := strconv.ParseUint(text, 10, 64)
		if err != nil {
			return nil, badRequest("?version=%q: want the Version of the entry", text)
		}
		w.Version = &version
	}
	return s.change(r, w)
}

func (s entries) write(r *request) (any, error) {
	var all []api.ConfigWrite
	err := r.readObject("configuration", jsontext.Field{Name: "Entries", Into: jsontext.Array(func(text []byte) error {
		var w api.ConfigWrite
		fields := append(configFields(&w), jsontext.Field{Name: "Kind", Into: &w.Kind}, jsontext.Field{Name: "Name", Into: &w.Name}, jsontext.Field{Name: "Delete", Into: &w.Delete})
		err := jsontext.ReadObject(text, "entry", fields...)
		all = append(all, w)
		return err
	})})
	if err != nil {
		return nil, err
	}
	if len(all) == 0 {
		return nil, badRequest(`the body has no Entries; want {"Entries": [{"Kind": "route", "Name": "shop", "Options": {}}]}`)
	}
	return s.change(r, all...)
}

func (s entries) change(r *request, changes ...api.ConfigWrite) (any, error) {
	dry, err := r.flag("dry")
	if err != nil {
		return nil, err
	}
	out, err := s.o.Config.Write(r.Context(), changes, dry)
	out.Entries, out.Changes, out.Warnings = list(out.Entries), list(out.Changes), list(out.Warnings)
	return out, err
}
