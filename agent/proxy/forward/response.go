package forward

import (
	"github.com/rondel-project/rondel/agent/protocol/http1"
	"github.com/rondel-project/rondel/agent/proxy/header"
)

// appendResponse adds the head of the final response, or of a 101, as the client gets it.
func (x *Exchange) appendResponse(dst []byte, keep, chunk bool) []byte {
	r, from := &x.Response, len(dst)
	dst, session := header.AppendResponse(dst, &x.Response, &x.c.date)
	if r.Status >= 200 && x.c.offersHTTP3() && x.Response.Value("alt-svc") == nil {
		dst = header.AppendAltSvc(dst, x.Request.Host)
	}
	if r.Status > 200 && r.Status < 400 && x.instance != nil && r.Value("location") != nil {
		dst = x.ownPort().Apply(dst, from, x.Headers.Locations)
	}
	dst = x.Headers.ForStatus(r.Status).ApplyWith(x.Values(), x.Headers.Locations.Apply(dst, from), from)
	dst = x.policy.AppendBinding(dst, session)
	if len(x.LoginCookies) > 0 { // a shared cache would give the login to others
		dst = append(append(dst, x.LoginCookies...), "Cache-Control: private\r\n"...)
	}
	dst = header.AppendField(dst, "Rondel-Request-Id", x.RequestID[:])
	bodiless := r.Status == 304 || string(x.Request.Method) == "HEAD"
	switch {
	case r.Status == 204 || r.Status < 200:
	case x.Request.Minor > 0 && (chunk || r.Framing == http1.Chunked || bodiless && r.Status != 304 && r.SaysChunked()):
		dst = append(dst, "Transfer-Encoding: chunked\r\n"...)
	case r.HasLength() && !r.SaysChunked():
		dst = header.AppendLength(dst, r.Length)
	}
	switch {
	case r.Status < 200:
		dst = append(dst, "Connection: Upgrade\r\n"...)
		dst = header.AppendField(dst, "Upgrade", x.Request.Protocol)
	case !keep:
		dst = append(dst, "Connection: close\r\n"...)
	case x.Request.Minor == 0:
		dst = append(dst, "Connection: keep-alive\r\n"...)
	}
	return append(dst, "\r\n"...)
}

func (x *Exchange) ownPort() header.OwnPort {
	t := x.instance.Target()
	return header.OwnPort{
		Instance: t.Addr, IP: t.IP, InstanceTLS: t.UsesTLS(), Host: string(x.Request.Host), HTTPS: x.Origin.HTTPS,
		HTTPPort: x.Config.HTTPPort, HTTPSPort: x.Config.HTTPSPort,
	}
}

// appendInterim adds a 1xx as the client gets it.
func (x *Exchange) appendInterim(dst []byte) []byte {
	dst, _ = header.AppendResponse(dst, &x.Response, &x.c.date)
	return append(dst, "\r\n"...)
}
