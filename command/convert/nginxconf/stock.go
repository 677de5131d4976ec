package nginxconf

// stock has stand-ins for the files of nginx's and certbot's packages, by their names. They hold only
// what the converter looks at.
var stock = map[string]string{
	"mime.types":             "",
	"koi-utf":                "",
	"koi-win":                "",
	"win-utf":                "",
	"scgi_params":            "",
	"uwsgi_params":           "",
	"options-ssl-nginx.conf": "",
	"fastcgi_params":         usualParams,
	"fastcgi.conf":           usualParams + scriptFile,
	"fastcgi-php.conf": usualParams + scriptFile + `fastcgi_index index.php; try_files $fastcgi_script_name =404;
		fastcgi_split_path_info ^(.+?\.php)(/.*)$;`,
	"proxy_params":  "proxy_set_header Host $http_host;",
	"snakeoil.conf": "ssl_certificate /etc/ssl/certs/ssl-cert-snakeoil.pem; ssl_certificate_key /etc/ssl/private/ssl-cert-snakeoil.key;",
}

const (
	usualParams = `fastcgi_param QUERY_STRING $query_string; fastcgi_param REQUEST_METHOD $request_method; fastcgi_param CONTENT_TYPE $content_type;
		fastcgi_param CONTENT_LENGTH $content_length; fastcgi_param SCRIPT_NAME $fastcgi_script_name; fastcgi_param REQUEST_URI $request_uri;
		fastcgi_param DOCUMENT_URI $document_uri; fastcgi_param DOCUMENT_ROOT $document_root; fastcgi_param SERVER_PROTOCOL $server_protocol;
		fastcgi_param REQUEST_SCHEME $scheme; fastcgi_param HTTPS $https if_not_empty; fastcgi_param REMOTE_ADDR $remote_addr;
		fastcgi_param REMOTE_PORT $remote_port; fastcgi_param SERVER_ADDR $server_addr; fastcgi_param SERVER_PORT $server_port;
		fastcgi_param SERVER_NAME $server_name;`
	scriptFile = "fastcgi_param SCRIPT_FILENAME $document_root$fastcgi_script_name;"
)
