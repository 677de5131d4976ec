package convert

import (
	"fmt"

	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx"
	"github.com/rondel-project/rondel/command/convert/nginxconf"
	"github.com/rondel-project/rondel/command/flags"
	"github.com/rondel-project/rondel/command/term"
)

// Nginx converts a configuration of nginx.
type Nginx struct{ flags.Base }

// NewNginx returns the command.
func NewNginx(streams term.Streams) *Nginx {
	return &Nginx{Base: flags.NewBase(streams, flags.Usage{
		Name: "convert nginx", Synopsis: "Translate a configuration of nginx",
		Operands: "FILE", Min: 1, Max: 1, Args: "a file of nginx, or a dash for stdin",
		Text: "Translates an nginx configuration into Rondel's proxy options, services and routes, and prints them. " +
			"FILE is a whole nginx.conf, a file with server or location blocks, or the output of `nginx -T`; a dash means stdin. Includes are followed.\n\n" +
			"A line that cannot be translated becomes a comment. A message on stderr gives its FILE:LINE and says how Rondel will behave differently. The exit code is then 1. " +
			"A message with \"note:\" is only advice, and the last line counts both kinds. " +
			"A path whose protection cannot be kept is denied. After an error, nothing is printed on stdout.\n\n" +
			"Run it on the machine of nginx, as a user who can read the certificates. It needs no agent, and changes no file.",
		Examples: []string{"rondel convert nginx /etc/nginx/nginx.conf > site.hcl", "nginx -T | rondel convert nginx - > site.hcl"},
	})}
}

// Run executes the command.
func (c *Nginx) Run(args []string) int {
	var result draft.Result
	operands, err := c.Parse(args) // Execute would catch the first interrupt
	if err == nil {
		result, err = c.convert(operands[0])
	}
	if err == nil {
		_, err = c.Out.Write(result.Text)
	}
	code := c.Exit(err)
	c.print("note: ", result.Notes)
	c.print("", result.Differences)
	if len(result.Differences)+len(result.Notes) > 0 {
		_, _ = fmt.Fprintf(c.Err, "%s, %s\n", count(len(result.Differences), "difference"), count(len(result.Notes), "note"))
	}
	if len(result.Differences) > 0 {
		return 1
	}
	return code
}

func (c *Nginx) print(level string, notes []draft.Note) {
	for _, n := range notes {
		_, _ = fmt.Fprintln(c.Err, draft.OneLine(fmt.Sprintf("%s:%d: %s%s: %s", n.File, n.Line, level, n.Subject(), n.Text)))
	}
}

func count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

func (c *Nginx) convert(name string) (draft.Result, error) {
	var text []byte
	var err error
	if name == "-" {
		text, _, err = c.ReadText(name)
		name = nginxconf.Stdin
	} else {
		text, err = nginxconf.Disk{}.Read(name)
	}
	if err != nil {
		return draft.Result{}, err
	}
	file, err := nginxconf.Read(name, text, nginxconf.Disk{})
	if err != nil {
		return draft.Result{}, err
	}
	return nginx.Convert(file)
}
