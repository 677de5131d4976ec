package site

import (
	"regexp"
	"slices"
	"strings"

	"github.com/rondel-project/rondel/command/convert/pattern"
)

type effect int

const (
	kept     effect = iota // translated; its code reports the forms that it cannot keep
	harmless               // tuning, logs and the like; a timeout or a limit gets a note
	lost                   // reported
	handler                // reported; it answers the requests of its location, which get 501
	guard                  // reported; it may reject requests, so all are denied
)

// Row says what becomes of some directives.
type Row struct {
	effect  effect
	names   string // a final "*" stands for any ending; the longest name counts
	Differs string // the message
	unless  string // the first argument with which it is harmless
}

var table = []Row{
	{effect: kept, names: `add_header alias allow auth_basic auth_basic_user_file auth_request break client_body_timeout client_header_timeout client_max_body_size default_type deny error_page
		expires fastcgi_hide_header fastcgi_index fastcgi_intercept_errors fastcgi_param fastcgi_pass fastcgi_pass_header fastcgi_read_timeout fastcgi_send_timeout
		fastcgi_split_path_info geo gzip if index internal keepalive_timeout limit_except limit_req limit_req_status limit_req_zone limit_req_dry_run listen location map
		proxy_hide_header proxy_intercept_errors proxy_pass proxy_pass_header proxy_read_timeout proxy_redirect proxy_request_buffering proxy_send_timeout proxy_set_header
		proxy_ssl_certificate proxy_ssl_certificate_key proxy_ssl_name proxy_ssl_server_name proxy_ssl_trusted_certificate proxy_ssl_verify
		real_ip_header real_ip_recursive return rewrite root satisfy send_timeout server server_name set set_real_ip_from ssl ssl_certificate ssl_certificate_key ssl_protocols try_files underscores_in_headers upstream`},

	{effect: harmless, names: `daemon debug_points env error_log events load_module lock_file master_process pcre_jit pid ssl_engine thread_pool
		timer_resolution user worker_* working_directory`},
	{effect: harmless, names: `access_log log_format log_not_found log_subrequest open_log_file_cache rewrite_log uninitialized_variable_warn
		limit_req_log_level limit_conn_log_level server_tokens`},
	{effect: harmless, names: `absolute_redirect aio* chunked_transfer_encoding client_body_* client_header_* connection_pool_size directio* http2* http3*
		if_modified_since ignore_invalid_headers keepalive_disable lingering_close map_hash_* msie_* open_file_cache*
		output_buffers port_in_redirect postpone_output quic_* read_ahead recursive_error_pages request_pool_size
		reset_timedout_connection resolver* send_lowat sendfile* server_names_hash_* tcp_* types_hash_* variables_hash_*`},
	{effect: harmless, names: "brotli* charset_map gunzip* gzip_* zstd*"},
	{effect: harmless, names: `ssl_buffer_size ssl_ciphers ssl_client_certificate ssl_conf_command ssl_crl ssl_dhparam ssl_early_data ssl_ecdh_curve
		ssl_password_file ssl_prefer_server_ciphers ssl_session_* ssl_stapling* ssl_trusted_certificate`},
	{effect: harmless, names: `proxy_buffer* proxy_busy_buffers_size proxy_headers_hash_* proxy_http_version
		proxy_ignore_* proxy_next_upstream* proxy_socket_keepalive
		proxy_ssl_ciphers proxy_ssl_protocols proxy_ssl_session_reuse proxy_temp_*`},
	{effect: harmless, names: `fastcgi_buffer* fastcgi_busy_buffers_size fastcgi_ignore_* fastcgi_keep_conn
		fastcgi_next_upstream* fastcgi_socket_keepalive fastcgi_temp_*`},
	{harmless, "proxy_connect_timeout fastcgi_connect_timeout", "Rondel waits 1s for a connection, and then tries another instance: set timeouts.connect in the route if it needs longer", ""},
	{harmless, "proxy_next_upstream_timeout proxy_next_upstream_tries fastcgi_next_upstream_timeout fastcgi_next_upstream_tries", "Rondel has its own limit of retries: see retry in a route", ""},
	{harmless, "client_header_buffer_size large_client_header_buffers http2_max_field_size http2_max_header_size", "all headers of a request may have 64KiB: see limits.request_head", ""},
	{harmless, "proxy_buffer_size fastcgi_buffer_size", "all headers of a response may have 256KiB: see limits.response_head", ""},
	{harmless, "proxy_max_temp_file_size fastcgi_max_temp_file_size", "a route's buffer decides how much of a response is kept on disk", ""},
	{harmless, "http2_max_concurrent_streams http3_max_concurrent_streams", "a connection may have 100 requests at once: see max_streams", ""},
	{harmless, "http2_idle_timeout http2_recv_timeout", "timeouts.idle and timeouts.header also hold for HTTP/2", ""},
	{harmless, "worker_connections worker_rlimit_nofile", "the number of connections follows from ulimit -Hn and the memory: see limits.connections", ""},
	{harmless, "worker_shutdown_timeout", "running requests have 30s to end at a stop: see timeouts.drain", ""},
	{harmless, `auth_delay http2_max_requests keepalive_min_timeout keepalive_requests keepalive_time lingering_time lingering_timeout max_ranges
		proxy_ssl_verify_depth resolver_timeout ssl_session_timeout ssl_verify_depth`, "Rondel has no option for this timeout or limit", ""},
	// These only adjust a directive that is reported, or define a variable that is reported where it is used.
	{effect: harmless, names: `autoindex_* dav_access fastcgi_cache_* fastcgi_no_cache geoip* grpc_* limit_conn_* limit_rate_after lua_* memcached_* proxy_cache_*
		proxy_no_cache scgi_* split_clients ssi_* sub_filter_* uwsgi_* valid_referers referer_hash_*`},

	{lost, "proxy_cache fastcgi_cache uwsgi_cache scgi_cache proxy_store fastcgi_store", "Rondel has no response cache, so every request reaches the application", "off"},
	{lost, "autoindex fancyindex random_index", "a directory without an index gets 404: Rondel has no listings", "off"},
	{lost, "fastcgi_request_buffering", "scripts get CONTENT_LENGTH also for a body in chunks, which the proxy reads whole first, where nginx passes no length: remove the line to let nginx do the same", "on"},
	{lost, "limit_conn", "connections are limited only for the whole proxy, by limits.connections_per_client", ""},
	{lost, "limit_rate proxy_limit_rate", "the bandwidth is not limited", "0"},
	{lost, "sub_filter subs_filter ssi add_before_body add_after_body image_filter xslt_stylesheet", "bodies are sent unchanged", "off"},
	{lost, "proxy_cookie_domain proxy_cookie_path proxy_cookie_flags", "the application's cookies stay as they are; headers.cookies can add attributes", "off"},
	{lost, "proxy_method proxy_set_body", "the application gets the client's method and body", ""},
	{lost, "proxy_pass_request_body proxy_pass_request_headers fastcgi_pass_request_body fastcgi_pass_request_headers", "the application gets the client's headers and body", "on"},
	{lost, "more_set_headers more_clear_headers more_set_input_headers add_trailer", "the header is not changed; see the block headers", ""},
	{lost, "auth_request_set", "the variable has no value; forward_auth.headers passes the login server's headers on to the application, under their own names", ""},
	{lost, "merge_slashes", "routes read several slashes as one", "on"},
	{lost, "server_name_in_redirect", "redirects keep the request's host", "off"},
	{lost, "charset source_charset", "files are declared as UTF-8 unless they are HTML, and no text is recoded: headers.charset declares the text that has no charset", "off"},
	{lost, "charset_types override_charset", "headers.charset holds for nginx's default types, and only if a response has no charset", "off"},
	{lost, "etag", `files keep their ETag: set ETag = "" in headers.response`, "on"},
	{lost, "proxy_force_ranges fastcgi_force_ranges", "a client gets a part of a response only if the application supports ranges itself", "off"},
	{lost, "mirror", "requests are not copied", "off"},
	{lost, "mp4 flv slice", "files are sent as they are, with ranges", ""},
	{lost, "dav_methods dav_ext_methods", "files cannot be changed: Rondel has no WebDAV", "off"},
	{lost, "disable_symlinks", "symbolic links within the root are followed", "off"},
	{lost, "types", "Content-Type comes from Rondel's own table; headers.response can set another", ""},
	{lost, "stream mail rtmp", "is left out: Rondel forwards only HTTP", ""},

	{handler, "uwsgi_pass", "Rondel does not speak uwsgi: let the application speak HTTP, as with uWSGI's http-socket", ""},
	{handler, "grpc_pass", `write a service with protocol = "h2c", and a route to it`, ""},
	{handler, "scgi_pass memcached_pass", "Rondel does not speak this protocol", ""},
	{handler, "stub_status", "Rondel has metrics instead, at telemetry.address", "off"},
	{handler, "content_by_lua* js_content perl echo* empty_gif passenger_enabled", "Rondel runs no code or modules of nginx", "off"},

	{guard, "include", "the file is missing, and may have rules that reject requests", ""},
	{guard, "ssl_verify_client", "Rondel does not ask for client certificates", "off"},
	{guard, "ssl_reject_handshake", "Rondel completes the handshake", "off"},
	{guard, "access_by_lua* rewrite_by_lua* server_rewrite_by_lua* js_access", "Rondel runs no code, and this may reject requests", ""},
	{guard, "secure_link*", "Rondel does not check signed links", ""},
}

var rows = func() map[string]Row {
	byName := map[string]Row{}
	for _, r := range table {
		for name := range strings.FieldsSeq(r.names) {
			byName[name] = r
		}
	}
	return byName
}()

// rowsByArgument has the first arguments with which a harmless directive is not.
var rowsByArgument = map[string]Row{
	"gzip_static always":          {effect: lost, Differs: "a compressed copy is sent only if its original exists, and only to clients that accept it: keep the originals"},
	"if_modified_since off":       {effect: lost, Differs: "a client that has the current file can still get 304: to prevent that, send it with \"Cache-Control: no-store\""},
	"max_ranges 0":                {effect: lost, Differs: "clients can still ask for parts of a file"},
	"ssl_conf_command VerifyMode": {effect: guard, Differs: "Rondel does not ask for client certificates"},
}

func RowOfLine(d *Directive) Row {
	if r, ok := rowsByArgument[d.Name+" "+d.Arg(0)]; ok {
		return r
	}
	return RowOf(d.Name)
}

// soundsLikeGuard finds the directives of other modules that may reject requests.
var soundsLikeGuard = regexp.MustCompile(`(?i)auth|access|allow|deny|block(ed|list)|blacklist|whitelist|secur|secrules|protect|verify|waf|naxsi|jwt|oidc|saml|shib|ldap|captcha|token|testcookie|checkrule`)

// RowOf returns the row of a directive. An unknown one is never harmless.
func RowOf(name string) Row {
	if r, ok := rows[name]; ok {
		return r
	}
	for end := min(len(name), 64); end > 0; end-- {
		if r, ok := rows[name[:end]+"*"]; ok {
			return r
		}
	}
	if soundsLikeGuard.MatchString(name) {
		return Row{effect: guard, Differs: "the directive is unknown, and may reject requests", unless: "off"}
	}
	if strings.HasSuffix(name, "_pass") {
		return Row{effect: handler, Differs: "the directive is unknown"}
	}
	return Row{effect: lost, Differs: "the directive is unknown, so whatever it does is missing"}
}

// lowerKeyword writes an argument such as "Off" in lower case. nginx ignores its case, unless it may also be a text.
func lowerKeyword(d *Directive) {
	isKeyword := slices.Contains([]string{"on", "off", "any", "always", "optional"}, strings.ToLower(d.Arg(0)))
	if isKeyword && len(d.Args) == 1 && d.Name != "auth_basic" && d.Name != "auth_request" {
		d.Args = []string{strings.ToLower(d.Arg(0))}
	}
}

func (rd *reader) checkExpressions(d *Directive) {
	check := func(line *Directive, source string) {
		if err := pattern.CheckPCRE(source); err != nil {
			rd.log.Fail(line, "the regular expression is not valid: %v", err)
		}
	}
	switch {
	case d.Name == "rewrite":
		check(d, d.Arg(0))
	case d.Name == "if" && strings.Contains(d.Arg(1), "~") && len(d.Args) == 3:
		check(d, d.Arg(2))
	case d.Name == "location" && strings.HasPrefix(d.Arg(0), "~"):
		check(d, withoutTilde(d.Arg(0))+d.Arg(1))
	case d.Name == "map":
		for _, line := range d.Block {
			if strings.HasPrefix(line.Name, "~") {
				check(line, withoutTilde(line.Name))
			}
		}
	}
}

func withoutTilde(text string) string { return strings.TrimPrefix(text[1:], "*") }
