package fastcgi

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
)

// server is a connection that has sent its bytes already.
type server struct {
	net.Conn
	sent io.Reader
}

func (s server) Read(p []byte) (int, error) { return s.sent.Read(p) }

// receive returns status and body as an HTTP client gets them, or "error".
func receive(records io.Reader) string {
	response, err := http.ReadResponse(bufio.NewReader(NewConn(server{sent: records}, "", nil, hclog.NewNullLogger())), nil)
	if err != nil {
		return "error"
	}
	defer response.Body.Close() //nolint:errcheck // it is only read
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return "error"
	}
	return fmt.Sprintf("%s: %s", response.Status, body)
}

// padded returns a record with padding.
func padded(kind byte, content string) string {
	b := appendRecord(nil, kind, content)
	b[6] = 3
	return string(b) + "pad"
}

func stdout(text string) string { return padded(typeStdout, text) }

func responses() map[string]string {
	end := padded(typeEnd, "\x00\x00\x00\x01\x00\x00\x00\x00")
	return map[string]string{
		stdout("A: b\r\n\r") + padded(typeStderr, "x") + stdout("\nhi") + stdout("!") + stdout("") + end: "200 OK: hi!",

		stdout("status: 404\n\nhi") + end:                        "404 Not Found: hi",
		stdout("Location: /a\n\n") + end:                         "302 Found: ",
		stdout("Location: /a\nStatus: 201 Made\n\n") + end:       "201 Made: ",
		stdout("\r\nhi") + end:                                   "200 OK: hi",
		stdout("Transfer-Encoding: chunked\n\nhi") + end:         "200 OK: hi",
		stdout("Content-Length: 2\n\nhiHTTP/1.1 200") + end:      "200 OK: hi",
		padded(typeEnd, "\x00\x00\x00\x00\x02\x00\x00\x00"):      "503 Service Unavailable: " + errDeclined.text + "\n",
		stdout("no-cache\ncharset=utf-8\nA b: c\n\nhi") + end:    "200 OK: hi",
		stdout("Content-Length:\nLocation\nA: \x01\n\nhi") + end: "200 OK: hi",
		stdout("Content-Length: 3\n\nhi") + end:                  "error",
		stdout("A: b\n\nthe worker dies"):                        "error",
		stdout("A: b\n") + end:                                   "error",
		stdout("Status: 101\n\n") + end:                          "error",
		stdout("Status: ok\n\n") + end:                           "error",
		"HTTP/1.1 400 Bad Request\r\n\r\n":                       "error",
	}
}

func TestResponse(t *testing.T) {
	t.Parallel()
	for records, want := range responses() {
		if got := receive(strings.NewReader(records)); got != want {
			t.Errorf("%q: %q, want %q", records, got, want)
		}
	}
}

func TestResponse_logsErrorOutputInOneBoundedLine(t *testing.T) {
	t.Parallel()
	var log bytes.Buffer
	records := strings.NewReader(padded(typeStderr, "PHP Fatal error\n"+strings.Repeat("x", 5000)))
	_, _ = NewConn(server{sent: records}, "php", nil, hclog.New(&hclog.LoggerOptions{Output: &log})).Read(make([]byte, 8000))
	if got := log.String(); !strings.Contains(got, "PHP Fatal error") || strings.Count(got, "\n") != 1 || len(got) > maxStderr+200 {
		t.Errorf("log: %s", got)
	}
}

func TestResponse_logsTheEndOfErrorsAndInvalidHeaders(t *testing.T) {
	t.Parallel()
	var log bytes.Buffer
	records := strings.Repeat(padded(typeStderr, "PHP Notice: something small\n"), 300) + padded(typeStderr, "PHP Fatal error: the cause") +
		stdout("no-cache\n\n") + padded(typeEnd, "\x00\x00\x00\x00\x00\x00\x00\x00")
	_, _ = io.ReadAll(NewConn(server{sent: strings.NewReader(records)}, "php", nil, hclog.New(&hclog.LoggerOptions{Output: &log})))
	if got := log.String(); !strings.Contains(got, "PHP Fatal error: the cause") || !strings.Contains(got, "headers=no-cache") || len(got) > 3*maxStderr {
		t.Errorf("log: %s", got)
	}
}

func TestThrottle_countsWhatItOmits(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		log := Throttle(hclog.New(&hclog.LoggerOptions{Output: &out}))
		for range 1000 {
			log.Warn("notice")
		}
		time.Sleep(time.Second)
		log.Warn("notice")
		if got := out.String(); strings.Count(got, "\n") != 101 || !strings.HasSuffix(got, "omitted=900\n") {
			t.Errorf("log: %s", got)
		}
	})
}

// A response does not depend on the pieces in which it arrives.
func FuzzResponse(f *testing.F) {
	for records := range responses() {
		f.Add(records)
	}
	f.Fuzz(func(t *testing.T, records string) {
		if whole, single := receive(strings.NewReader(records)), receive(iotest.OneByteReader(strings.NewReader(records))); whole != single {
			t.Errorf("%q at once, %q byte by byte", whole, single)
		}
	})
}
