package convert

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
)

const (
	notAScript = "Access denied.\n"
	noScript   = "File not found.\n"
	reportMark = "stand-in application "
	reportName = "Stand-In-Report" // the header that has the report for HEAD
	standIn    = "stand-in"        // the value of its headers that nginx may hide
	oddHeader  = "X_odd"
	ownAddress = "own"    // as the query after movedPath, makes it redirect to its own address
	movedPath  = "/moved" // at the end of a path, makes an HTTP application redirect

	// The server of an auth_request lets in who has a password or this X-Role, unless a header that the file sets has closedMark.
	staffRole, closedMark = "staff", "closed"
)

// application responds with who it is and what it got.
type application struct {
	name      string
	headers   []string // of requests, that the configuration sets
	hidden    []string // headers that the configuration removes from responses
	authPaths []string // where it is the server of an auth_request
}

func newApplication(config *node, name string) *application {
	a := &application{name: name, headers: config.firstArgs("proxy_set_header"), hidden: config.firstArgs("proxy_hide_header", "fastcgi_hide_header")}
	for _, uri := range config.firstArgs("auth_request") {
		uri, _, _ = strings.Cut(uri, "?")
		for _, d := range config.all("proxy_pass") {
			if _, prefix := d.parent.selector(); prefix != "" && strings.HasPrefix(uri, prefix) {
				_, _, base := splitPass(d)
				base, _, _ = strings.Cut(base, "?")
				a.authPaths = append(a.authPaths, cmp.Or(base, prefix)+uri[len(prefix):])
			}
		}
	}
	return a
}

// responseHeader has headers that nginx hides. One keeps it from caching, so that each report is of its own request.
func (a *application) responseHeader() http.Header {
	h := http.Header{"Content-Type": {"text/x-report"}, "X-Accel-Expires": {"0"}, "X-Accel-Buffering": {"yes"}, "Server": {standIn}}
	for _, name := range a.hidden {
		h.Set(name, standIn)
	}
	return h
}

func (a *application) report(got answer) string {
	got["upstream"] = a.name
	got.nameID("sent ")
	got.blur("sent Rondel-Request-Id", "sent Rondel-Request-Key", "sent Rondel-Session", "REMOTE_PORT")
	return reportMark + strings.ReplaceAll(string(must(json.Marshal(got))), "::ffff:", "") // IPv4 at a listener for IPv6
}

var nginxID = regexp.MustCompile(`\b[0-9a-f]{32}\b`)

// nameID replaces the random id of a request in the headers whose names have a prefix.
func (a answer) nameID(prefix string) {
	id := a[prefix+"Rondel-Request-Id"]
	for name, value := range a {
		switch {
		case !strings.HasPrefix(name, prefix):
		case id != "":
			a[name] = strings.ReplaceAll(value, id, "its id")
		default:
			a[name] = nginxID.ReplaceAllString(value, "its id")
		}
	}
}

func (a *application) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	got := answer{"method": r.Method, "target": asRouted(r.RequestURI), "sent Host": r.Host}
	if r.ContentLength > 0 { // it is not read, since nginx may announce the client's body and send none
		got["bytes"] = fmt.Sprint(r.ContentLength)
		w.Header().Set("Connection", "close")
	} else if n, _ := io.Copy(io.Discard, r.Body); n > 0 { // an error shows in the number
		got["bytes"], got["framing"] = fmt.Sprint(n), "chunked"
	}
	for name, values := range r.Header {
		got["sent "+name] = strings.Join(values, ", ")
	}
	for name, values := range a.responseHeader() {
		w.Header()[name] = values
	}
	if strings.HasSuffix(r.URL.Path, "/") {
		w.Header().Set("Content-Type", "text/html")
	}
	if slices.Contains(a.authPaths, r.URL.Path) && !a.mayEnter(r) {
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	if base, ok := strings.CutSuffix(r.URL.Path, movedPath); ok {
		w.Header().Set(reportName, a.report(answer{"target": got["target"]}))
		origin := cmp.Or(r.Header.Get("X-Forwarded-Proto"), "http") + "://" + r.Host
		if r.URL.RawQuery == ownAddress && strings.HasPrefix(a.name, "127.") {
			origin = "http://" + a.name
		}
		http.Redirect(w, r, origin+base+"/there", http.StatusFound)
		return
	}
	_, _ = io.WriteString(w, a.reportTo(r.Method, w.Header(), got))
}

// reportTo returns a report. A response to HEAD has no body, so it gets the report in a header.
func (a *application) reportTo(method string, h http.Header, got answer) string {
	if method == "HEAD" {
		h.Set(reportName, a.report(got))
	}
	return a.report(got)
}

func (a *application) mayEnter(r *http.Request) bool {
	isClosed := func(name string) bool { return strings.Contains(r.Header.Get(name), closedMark) }
	if strings.Contains(r.Host, closedMark) || slices.ContainsFunc(a.headers, isClosed) {
		return false
	}
	return r.Header.Get("Authorization") != "" || r.Header.Get("X-Role") == staffRole
}

// serveUWSGI only says who it is.
func (a *application) serveUWSGI(conn net.Conn) {
	if _, err := conn.Read(make([]byte, 1<<16)); err == nil {
		_, _ = io.WriteString(conn, "HTTP/1.0 200 OK\r\n\r\n"+a.report(answer{}))
	}
}

// Types of FastCGI records.
const recordEnd, recordParams, recordStdin, recordStdout = 3, 4, 5, 6

type recordHeader struct {
	Version, Type uint8
	ID, Length    uint16
	Padding, _    uint8
}

// serveFastCGI answers one request. Package fcgi would hide the variables that matter here.
func (a *application) serveFastCGI(conn net.Conn) {
	var params []byte
	var h recordHeader
	for in := bufio.NewReader(conn); h.Type != recordStdin || h.Length > 0; {
		if binary.Read(in, binary.BigEndian, &h) != nil {
			return
		}
		content := make([]byte, int(h.Length)+int(h.Padding))
		if _, err := io.ReadFull(in, content); err != nil {
			return
		}
		if h.Type == recordParams {
			params = append(params, content[:h.Length]...)
		}
	}
	var out []byte
	add := func(kind uint8, content string) {
		out = append(must(binary.Append(out, binary.BigEndian, recordHeader{Version: 1, Type: kind, ID: h.ID, Length: uint16(len(content))})), content...)
	}
	add(recordStdout, a.runScript(decodeParams(params)))
	add(recordStdout, "")
	add(recordEnd, strings.Repeat("\x00", 8))
	_, _ = conn.Write(out)
}

func decodeParams(b []byte) map[string]string {
	length := func() (n int) {
		if b[0] < 128 {
			n, b = int(b[0]), b[1:]
		} else {
			n, b = int(binary.BigEndian.Uint32(b)&^(1<<31)), b[4:]
		}
		return n
	}
	params := map[string]string{}
	for len(b) > 0 {
		name := length()
		end := name + length()
		key, value := string(b[:name]), string(b[name:end])
		if earlier, ok := params[key]; ok && key == "HTTP_COOKIE" { // nginx joins a repeated header itself since 1.23
			value = earlier + "; " + value
		} else if ok && strings.HasPrefix(key, "HTTP_") && key != "HTTP_HOST" { // only the file can repeat that, and PHP takes the last
			value = earlier + ", " + value
		}
		params[key], b = value, b[end:]
	}
	return params
}

// runScript finds the script as php-fpm does: what follows an existing file is PATH_INFO.
func (a *application) runScript(params map[string]string) string {
	script := withoutPathInfo(cleaned(params["SCRIPT_FILENAME"]))
	if info, err := os.Stat(script); err != nil || info.IsDir() {
		return "Status: 404\r\n\r\n" + noScript
	}
	if path.Ext(script) != ".php" {
		return "Status: 403\r\n" + reportName + ": " + notAScript + "\r\n" + notAScript
	}
	got, rest := answer{}, strings.TrimPrefix(cleaned(params["SCRIPT_FILENAME"]), script)
	for name, value := range params {
		if header, ok := strings.CutPrefix(name, "HTTP_"); ok {
			name = "sent " + http.CanonicalHeaderKey(strings.ReplaceAll(header, "_", "-"))
		}
		if got[name] = value; value == params["SCRIPT_FILENAME"] {
			got[name] = script
		}
	}
	got["method"], got["SCRIPT_FILENAME"] = params["REQUEST_METHOD"], script
	got["SCRIPT_NAME"], got["PATH_INFO"] = strings.TrimSuffix(params["SCRIPT_NAME"], rest), cmp.Or(params["PATH_INFO"], rest)
	got["REQUEST_URI"], got["QUERY_STRING"] = asRouted(params["REQUEST_URI"]), decoded("?"+params["QUERY_STRING"])
	var header strings.Builder
	h := a.responseHeader()
	body := a.reportTo(params["REQUEST_METHOD"], h, got)
	_ = h.Write(&header)
	return fmt.Sprintf("%s\r\n%s", &header, body)
}
