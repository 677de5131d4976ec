package agent_test

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/quic-go/quic-go/http3"

	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/agent/internal/endpoint"
)

// saved returns the length of the body that the script has saved under a mark, or "" if it has not run.
func (s *phpSite) saved(mark string) string {
	text, _ := os.ReadFile(filepath.Join(s.dir, "saved-"+mark))
	return string(text)
}

func TestFastCGI_noScriptRunsOnHalfARequest(t *testing.T) {
	t.Parallel()
	const limit = 4 << 20
	cert, key := writeCertificate(t, t.TempDir(), "shop")
	s := newPHPSite(t, func(c *config.Runtime) {
		c.Proxy.HTTPS, c.Proxy.HTTP3 = netip.MustParseAddrPort("127.0.0.1:0"), true
		c.Proxy.CertFile, c.Proxy.KeyFile, c.Proxy.Limits.Buffer = cert, key, limit
	})
	s.addNginx(t)
	half := "token=abc&text=" + strings.Repeat("x", 300_000)

	for i, addr := range []string{s.dir + "/nginx.sock", proxyOf(s.agents[0]), proxyOf(s.agents[1])} {
		for name, framing := range map[string]string{
			"sized":   "Content-Length: 600000\r\n\r\n",
			"huge":    fmt.Sprintf("Content-Length: %d\r\n\r\n", 2*limit),
			"expect":  "Expect: 100-continue\r\nContent-Length: 600000\r\n\r\n",
			"chunked": "Transfer-Encoding: chunked\r\n\r\nfffff\r\n",
		} {
			nc, err := endpoint.Dialer{}.Dial(t.Context(), addr)
			if err != nil {
				t.Fatal(err)
			}
			_ = nc.SetDeadline(time.Now().Add(time.Minute))
			_, err = fmt.Fprintf(nc, "POST /?do=save&mark=half-%s-%d HTTP/1.1\r\nHost: shop.test\r\n%s%s", name, i, framing, half)
			err = errors.Join(err, nc.(interface{ CloseWrite() error }).CloseWrite())
			_, ended := io.Copy(io.Discard, nc)
			if err = errors.Join(err, ended, nc.Close()); err != nil {
				t.Fatalf("%s at %s: %v", name, addr, err)
			}
		}
	}

	insecure := func() *tls.Config { return &tls.Config{InsecureSkipVerify: true} }
	for _, v := range []struct {
		major     int
		transport http.RoundTripper
	}{
		{1, &http.Transport{TLSClientConfig: insecure()}},
		{2, &http.Transport{TLSClientConfig: insecure(), ForceAttemptHTTP2: true}},
		{3, &http3.Transport{TLSClientConfig: insecure()}},
	} {
		client := &http.Client{Transport: v.transport, Timeout: time.Minute}
		put := func(mark string, length int64, body io.Reader) error {
			q, _ := http.NewRequestWithContext(t.Context(), http.MethodPut, "https://"+s.agents[0].Frontend.Addrs()[1]+"/?do=save&mark="+mark, body)
			q.ContentLength = length
			resp, err := client.Do(q)
			if err != nil {
				return err
			}
			if _, err = io.Copy(io.Discard, resp.Body); resp.ProtoMajor != v.major || resp.StatusCode != http.StatusOK {
				err = fmt.Errorf("%s %s", resp.Proto, resp.Status)
			}
			return errors.Join(err, resp.Body.Close())
		}
		for _, length := range []int64{600_000, -1} {
			if put(fmt.Sprint("half", length, "-", v.major), length, io.MultiReader(strings.NewReader(half), iotest.ErrReader(net.ErrClosed))) == nil {
				t.Errorf("HTTP/%d: half a request has succeeded", v.major)
			}
		}
		for length, size := range map[int64]int{-1: 600_000, limit + 1: limit + 1} {
			mark := fmt.Sprint("whole", length, "-", v.major)
			if err := put(mark, length, strings.NewReader(strings.Repeat("x", size))); err != nil || s.saved(mark) != fmt.Sprint(size) {
				t.Errorf("%s: the script has saved %q bytes: %v", mark, s.saved(mark), err)
			}
		}
		if quic, ok := v.transport.(io.Closer); ok {
			_ = quic.Close()
		}
		client.CloseIdleConnections()
	}

	// The only worker has handled later requests, so it is done with any that it got before.
	if ran, _ := filepath.Glob(s.dir + "/saved-half*"); len(ran) > 0 {
		t.Errorf("scripts have run: %v", ran)
	}
}

func TestFastCGI_scriptGetsItsBodyAfterTheClientHasLeft(t *testing.T) {
	t.Parallel()
	s := newPHPSite(t)
	const size = 8 << 20
	nc, err := net.Dial("tcp", proxyOf(s.agents[0]))
	if err != nil {
		t.Fatal(err)
	}
	_ = nc.SetDeadline(time.Now().Add(time.Minute))
	_, err = fmt.Fprintf(nc, "PUT /?do=save&progress&mark=left HTTP/1.1\r\nHost: shop.test\r\nContent-Length: %d\r\n\r\n%s", size, strings.Repeat("x", size))
	_, begun := nc.Read(make([]byte, 1))
	if err = errors.Join(err, begun, nc.Close()); err != nil {
		t.Fatal(err)
	}
	s.await(t, "the script's end", func() bool { return s.saved("left") != "" })
	if got := s.saved("left"); got != fmt.Sprint(size) {
		t.Errorf("the script has saved %s bytes", got)
	}
}

func TestFastCGI_parallelUploadsWithoutBufferIgnoreItsLimit(t *testing.T) {
	t.Parallel()
	const size = 1 << 20
	s := newPHPSite(t, func(c *config.Runtime) { c.Proxy.Limits.Buffer = size })
	var all []net.Conn
	for i := range 4 {
		nc, err := net.Dial("tcp", proxyOf(s.agents[0]))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = nc.Close() })
		_ = nc.SetDeadline(time.Now().Add(time.Minute))
		if _, err = fmt.Fprintf(nc, "PUT /?do=save&mark=%d HTTP/1.0\r\nHost: shop.test\r\nContent-Length: %d\r\n\r\n%s", i, size, strings.Repeat("x", size-1)); err != nil {
			t.Fatal(err)
		}
		all = append(all, nc)
	}
	for i, nc := range all {
		_, err := io.WriteString(nc, "x")
		response, _ := io.ReadAll(nc)
		if got := s.saved(fmt.Sprint(i)); err != nil || got != fmt.Sprint(size) {
			t.Errorf("upload %d: the script has saved %q bytes: %v, %.200s", i, got, err, response)
		}
	}
}
