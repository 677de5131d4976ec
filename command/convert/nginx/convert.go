package nginx

import (
	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginx/render"
	"github.com/rondel-project/rondel/command/convert/nginx/request"
	"github.com/rondel-project/rondel/command/convert/nginx/site"
	"github.com/rondel-project/rondel/command/convert/nginxconf"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// converter follows the requests for each host and zone, and collects their rules.
type converter struct {
	site     *site.Site
	conv     *request.Conversion
	renderer *render.Renderer
	result   draft.Config
}

// Convert returns the configuration for Rondel that answers like one of nginx, and what differs.
func Convert(file *nginxconf.Config) (draft.Result, error) {
	c, err := newConverter(file)
	if err != nil {
		return draft.Result{}, err
	}
	if c.addSites(c.site.Listeners); c.conv.Log.Err != nil {
		return draft.Result{}, c.conv.Log.Err
	}
	c.result.Services, c.result.Notes = c.conv.Services, c.conv.Log.Notes
	return draft.Write(&c.result)
}

func newConverter(file *nginxconf.Config) (*converter, error) {
	patterns, log := &pattern.Comparer{}, &site.Log{}
	read := site.Read(file, patterns, log)
	if log.Err != nil {
		return nil, log.Err
	}
	conv := request.NewConversion(read, patterns, log)
	c := &converter{site: read, conv: conv, renderer: render.New(conv), result: draft.Config{From: file.Name, Proxy: read.Proxy}}
	for _, s := range read.Servers {
		c.settleLoosened(s)
	}
	return c, log.Err
}
