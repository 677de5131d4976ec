package nginx

import (
	"github.com/rondel-project/rondel/command/convert/draft"
	"github.com/rondel-project/rondel/command/convert/nginxconf"
	"github.com/rondel-project/rondel/command/convert/pattern"
)

// maxRules limits the routes of one zone.
const maxRules = 1200

// converter follows the requests for each host and zone, and collects their rules.
type converter struct {
	site     *Site
	conv     *conversion
	renderer *renderer
	result   draft.Config
}

// Convert returns the configuration for Rondel that answers like one of nginx, and what differs.
func Convert(file *nginxconf.Config) (draft.Result, error) {
	patterns, log := &pattern.Comparer{}, &Log{}
	read := Read(file, patterns, log)
	if log.Err != nil {
		return draft.Result{}, log.Err
	}
	conv := newConversion(read, patterns, log)
	c := &converter{site: read, conv: conv, renderer: newRenderer(conv), result: draft.Config{From: file.Name, Proxy: read.proxy}}
	for _, s := range read.servers {
		c.settleLoosened(s)
	}
	if c.addSites(read.listeners); log.Err != nil {
		return draft.Result{}, log.Err
	}
	c.result.Services, c.result.Notes = conv.serviceList, log.Notes
	return draft.Write(&c.result)
}
