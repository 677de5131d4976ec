// Package nginxconf reads nginx's configuration into one tree of directives: a whole nginx.conf, a part of one, or the
// output of nginx -T. It follows includes, and has stand-ins for the stock files of Debian and certbot.
//
// It reads only regular files, and within stated limits. It does not know what a directive means.
package nginxconf
