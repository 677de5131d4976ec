package top

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	xterm "golang.org/x/term"

	"github.com/rondel-project/rondel/api"
	"github.com/rondel-project/rondel/command/flags"
	"github.com/rondel-project/rondel/command/term"
)

const refresh = time.Second

// Command shows the cluster live.
type Command struct {
	flags.Base
	once bool
	by   string
}

// column is a figure by which members can be sorted, the largest first.
type column struct {
	key    byte
	name   string
	figure func(m *api.Member) float64
}

var columns = []column{
	{'n', "name", func(*api.Member) float64 { return 0 }},
	{'r', "requests", func(m *api.Member) float64 { return m.Load.RequestRate }},
	{'e', "errors", func(m *api.Member) float64 { return m.Load.ErrorRate }},
	{'t', "time", func(m *api.Member) float64 { return m.Load.ResponseTime }},
	{'s', "sessions", func(m *api.Member) float64 { return float64(m.Sessions) }},
	{'c', "cpu", func(m *api.Member) float64 { return m.Load.CPU }},
}

// New returns the command.
func New(streams term.Streams) *Command {
	c := &Command{by: "name", Base: flags.NewBase(streams, flags.Usage{
		Name: "top", Synopsis: "Show the whole cluster live in the terminal",
		Text: "Shows what the web UI shows: how the cluster is, its members with their load, services that need attention, and what has happened. The view changes in place.\n\n" +
			"Keys: n, r, e, t, s and c sort the members by name, requests, errors, latency, sessions and CPU; q quits.",
		Examples: []string{"rondel top", "rondel top -sort=requests", "rondel top -once"},
	})}
	c.Bool(&c.once, "once", "print the view once, for scripts; also if the output is no terminal")
	c.String(&c.by, "sort", "COLUMN", "sort members by name, requests, errors, time, sessions or cpu")
	c.WithFormat()
	c.WithAgent(c.run)
	return c
}

// column returns the column that members are sorted by, nil if there is none of this name.
func (c *Command) column() *column {
	for i := range columns {
		if columns[i].name == c.by {
			return &columns[i]
		}
	}
	return nil
}

// view is what is shown.
type view struct {
	api.Overview
	Members  []api.Member         `json:"Members"`
	Services []api.CatalogService `json:"Services"`
}

func (c *Command) run(ctx context.Context, client *api.Client, _ []string) error {
	if err := flags.Choose(&c.by, "sort", "name", "requests", "errors", "time", "sessions", "cpu"); err != nil {
		return err
	}
	out, isTerminal := c.Out.(*os.File)
	if c.once || c.JSON() || !isTerminal || !xterm.IsTerminal(int(out.Fd())) {
		v, err := read(ctx, client)
		if err != nil {
			return err
		}
		return c.Show(v, func(w io.Writer) error { return c.write(w, v, 0, 0) })
	}
	return c.live(ctx, client, out)
}

func read(ctx context.Context, client *api.Client) (v *view, err error) {
	v = &view{}
	overview, err := client.Status().Overview(ctx)
	if err != nil {
		return nil, fmt.Errorf("read the overview: %w", err)
	}
	v.Overview = *overview
	if v.Members, err = client.Agent().Members(ctx); err != nil {
		return nil, fmt.Errorf("list the members: %w", err)
	}
	if v.Services, _, err = client.Catalog().Services(ctx, api.Wait{}); err != nil {
		return nil, fmt.Errorf("list the services: %w", err)
	}
	return v, nil
}

// live shows the view until a key or a signal ends it. An agent that stops responding is
// reported in place, and asked again.
func (c *Command) live(ctx context.Context, client *api.Client, out *os.File) error {
	keys := make(chan byte)
	if in, ok := c.In.(*os.File); ok && xterm.IsTerminal(int(in.Fd())) {
		state, err := xterm.MakeRaw(int(in.Fd()))
		if err != nil {
			return fmt.Errorf("read keys: %w", err)
		}
		defer xterm.Restore(int(in.Fd()), state)
		go func() { // ends with the process: a read of a terminal cannot be interrupted
			for b := make([]byte, 1); ; {
				if n, err := in.Read(b); err != nil || n == 0 {
					return
				}
				keys <- b[0]
			}
		}()
	}
	const enter, leave = "\x1b[?1049h\x1b[?25l", "\x1b[?25h\x1b[?1049l"
	io.WriteString(out, enter)
	defer io.WriteString(out, leave)
	tick := time.NewTicker(refresh)
	defer tick.Stop()
	for shown := (*view)(nil); ; {
		v, err := read(ctx, client)
		if err == nil {
			shown = v
		}
		var text strings.Builder
		if err != nil {
			fmt.Fprintf(&text, "%s\n\n", term.Clean(err.Error()))
		}
		if shown != nil {
			width, height, _ := xterm.GetSize(int(out.Fd()))
			if err := c.write(&text, shown, width, height); err != nil {
				return err
			}
		}
		draw(out, text.String())
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		case key := <-keys:
			if key == 'q' || key == 3 { // Ctrl-C is a key in this mode
				return nil
			}
			for _, k := range columns {
				if k.key == key {
					c.by = k.name
				}
			}
		}
	}
}

// draw replaces what the terminal shows, without flicker: each line is cleared after its text.
func draw(out *os.File, text string) {
	width, height, err := xterm.GetSize(int(out.Fd()))
	if err != nil {
		width, height = 80, 24
	}
	var b strings.Builder
	b.WriteString("\x1b[H")
	lines := strings.Split(strings.TrimRight(text, "\n"), "\n")
	for i, line := range lines[:min(len(lines), height)] {
		if i > 0 {
			b.WriteString("\r\n")
		}
		if r := []rune(line); len(r) > width {
			line = string(r[:width])
		}
		b.WriteString(line + "\x1b[K")
	}
	b.WriteString("\x1b[J")
	io.WriteString(out, b.String())
}

// fold breaks a text at spaces into lines of a width, so that a terminal shows all of it.
func fold(text string, width int) (lines []string) {
	for width > 0 && len(text) > width {
		at := strings.LastIndexByte(text[:width+1], ' ')
		if at <= 0 {
			break
		}
		lines, text = append(lines, text[:at]), text[at+1:]
	}
	return append(lines, text)
}

// write writes the view; width and height are those of the terminal, 0 if there is none.
func (c *Command) write(w io.Writer, v *view, width, height int) error {
	headline := v.Summary.Headline
	if !v.Summary.Since.IsZero() {
		headline += fmt.Sprintf(" (for %s now)", time.Since(v.Summary.Since).Round(time.Second))
	}
	var summary []string
	for _, text := range append([]string{headline + ".", v.Summary.Detail}, v.Summary.Warnings...) {
		summary = append(summary, fold(term.Clean(text), width)...)
	}
	if _, err := fmt.Fprintf(w, "%s\n\n", strings.Join(summary, "\n")); err != nil {
		return err
	}
	if err := c.members(v).Write(w); err != nil {
		return err
	}
	fmt.Fprintln(w)
	if len(v.Services) > 0 {
		services := term.NewTable("Service", "Healthy", "")
		for _, s := range v.Services {
			services.Row(s.Name, fmt.Sprintf("%d of %d", healthy(&s), len(s.Instances)), attention(&s))
		}
		if err := services.Write(w); err != nil {
			return err
		}
		fmt.Fprintln(w)
	}
	last := 10
	if height > 0 {
		last = max(0, height-len(v.Members)-len(v.Services)-len(summary)-7)
	}
	events := term.NewTable()
	for _, e := range slices.Backward(v.Events[max(0, len(v.Events)-last):]) {
		events.Row(e.Time.Local().Format(time.Stamp), e.Text)
	}
	return events.Write(w)
}

func (c *Command) members(v *view) *term.Table {
	by := c.column()
	list := slices.Clone(v.Members)
	slices.SortStableFunc(list, func(a, b api.Member) int { return cmp.Compare(by.figure(&b), by.figure(&a)) })
	t := term.NewTable("Member", "Last 15 minutes", "Requests/s", "Errors/s", "Time", "Sessions", "CPU", "")
	for _, m := range list {
		role := m.Name
		if m.Role == "leader" {
			role += " (leader)"
		}
		line := bars(v.History.Members[m.Name].Requests)
		if m.Status != "alive" || slices.Contains(v.Summary.Failed, m.Name) {
			t.Row(role, line, "-", "-", "-", "-", "-", cmp.Or(v.Summary.Members[m.Name], m.Status))
			continue
		}
		t.Row(role, line, fmt.Sprintf("%.0f", m.Load.RequestRate), fmt.Sprintf("%.1f", m.Load.ErrorRate),
			time.Duration(m.Load.ResponseTime*float64(time.Second)).Round(100*time.Microsecond), m.Sessions, fmt.Sprintf("%.0f%%", m.Load.CPU*100), v.remark(&m))
	}
	return t
}

// remark says what is special about a live member.
func (v *view) remark(m *api.Member) string {
	var parts []string
	if said := v.Summary.Members[m.Name]; said != "" {
		parts = append(parts, said)
	}
	if len(m.VirtualIPs) > 0 {
		parts = append(parts, "holds "+strings.Join(m.VirtualIPs, ", "))
	}
	return strings.Join(parts, "; ")
}

// healthy counts the instances that pass their checks and serve their users.
func healthy(s *api.CatalogService) int {
	n := s.Passing
	for _, i := range s.Instances {
		if i.Errors != "" && i.Health == "passing" && !i.Maintenance {
			n--
		}
	}
	return n
}

// attention names the first instance that is not as it should be.
func attention(s *api.CatalogService) string {
	for _, i := range s.Instances {
		switch {
		case i.Maintenance:
			return i.Member + ": maintenance"
		case i.Health != "passing" || i.Reason != "" || i.Errors != "":
			return i.Member + ": " + cmp.Or(i.Reason, i.Errors, i.Health)
		}
	}
	return ""
}

// bars draws the last minutes of a figure in 15 characters, each the mean of a minute.
func bars(p api.Points) string {
	const levels, width = "▁▂▃▄▅▆▇█", 15
	each := 180 / width
	var means [width]float64
	most := 0.0
	for i := range width {
		sum, n := 0.0, 0
		for j := range each {
			if at := len(p) - (width-i)*each + j; at >= 0 && p[at] == p[at] { // not NaN
				sum, n = sum+float64(p[at]), n+1
			}
		}
		if means[i] = -1; n > 0 {
			means[i] = sum / float64(n)
			most = max(most, means[i])
		}
	}
	var b strings.Builder
	for _, mean := range means {
		if mean < 0 {
			b.WriteByte(' ')
			continue
		}
		b.WriteRune([]rune(levels)[int(mean/max(most, 1)*7)])
	}
	return b.String()
}
