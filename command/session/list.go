package session

import (
	"context"
	"fmt"
	"io"
	"net/url"
	"strings"

	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/command/flags"
	"github.com/rondel-project/rondel/command/term"
)

// pageSize is how many sessions one request asks for.
const pageSize = 1000

// List lists sessions.
type List struct {
	flags.Base
	in    api.SessionList
	limit int
	count bool
}

// NewList returns the command.
func NewList(streams term.Streams) *List {
	c := &List{limit: pageSize, Base: flags.NewBase(streams, flags.Usage{
		Name: "session list", Synopsis: "List sessions",
		Text:     "Lists sessions by id, with their size, group and principal, never their contents. If there are more than -limit, a line on stderr says so.",
		Examples: []string{"rondel session list", "rondel session list -principal=ada -limit=0", "rondel session list -principal=ada -count"},
	})}
	c.String(&c.in.Prefix, "prefix", "TEXT", "only ids with this prefix")
	c.String(&c.in.Group, "group", "NAME", "only sessions of this group")
	c.String(&c.in.Principal, "principal", "NAME", "only sessions of this principal")
	c.String(&c.in.After, "after", "ID", "only ids after this one")
	c.Int(&c.limit, "limit", "N", "maximum number of sessions; 0: all")
	c.Bool(&c.count, "count", "show only how many there are")
	c.WithFormat()
	c.WithAgent(c.run)
	return c
}

func (c *List) run(ctx context.Context, client *api.Client, _ []string) error {
	if c.limit < 0 {
		return flags.Misuse("option -limit must be 0 or more")
	}
	if c.count {
		c.limit = 0
	}
	list, err := listSessions(ctx, client, c.in, c.limit)
	if err != nil {
		return err
	}
	if c.count {
		return c.Show(len(list), func(w io.Writer) error {
			_, err := fmt.Fprintln(w, len(list))
			return err
		})
	}
	if c.limit > 0 && len(list) > c.limit {
		list = list[:c.limit]
		fmt.Fprintf(c.Err, "There are more than these %d; -after=%s continues, -limit=0 shows all.\n", c.limit, shownID(list[c.limit-1].ID))
	}
	return c.Show(list, func(w io.Writer) error {
		t := term.NewTable("ID", "Size", "Version", "Group", "Principal")
		for _, s := range list {
			t.Row(shownID(s.ID), s.Size, s.Version, s.Group, s.Principal)
		}
		return t.Write(w)
	})
}

// listSessions returns all sessions of a selection, or one more than a limit, which shows that there are more.
func listSessions(ctx context.Context, client *api.Client, in api.SessionList, limit int) (list []api.SessionListEntry, err error) {
	for limit == 0 || len(list) <= limit {
		in.Limit = pageSize
		if limit > 0 {
			in.Limit = min(pageSize, limit+1-len(list))
		}
		page, err := client.Sessions().List(ctx, in)
		if err != nil {
			return nil, fmt.Errorf("list sessions: %w", err)
		}
		list = append(list, page...)
		if len(page) < in.Limit {
			break
		}
		in.After = page[len(page)-1].ID
	}
	return list, nil
}

// shownID returns an id in a form that a terminal shows and commands accept. A key with control
// characters is percent-encoded, as the API does it for keys that are not UTF-8.
func shownID(id string) string {
	rest, isKey := strings.CutPrefix(id, "key:")
	if space, key, _ := strings.Cut(rest, ":"); isKey && term.Clean(key) != key {
		id = "key:" + space + "%:" + url.PathEscape(key)
	}
	return term.Clean(id)
}
