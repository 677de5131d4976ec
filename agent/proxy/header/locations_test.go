package header

import "testing"

func TestLocations_replaceTheLongestBeginning(t *testing.T) {
	t.Parallel()
	l := Locations{"//app:3000/": "/", "http://app:3000/v1/": "/api/", "/": "/git/", "/old": "https://a.test"}
	for sent, want := range map[string]string{
		"http://app:3000/a?b": "/a?b", "https://app:3000/": "/", "http://app:3000/v1/a": "/api/a", "/login": "/git/login",
		`http://app:3000//\evil.test`: "/evil.test", "//other.test/": "//other.test/", "http://app:30001/": "http://app:30001/", "a": "a",
		"/old@evil.test/": "https://a.test/@evil.test/", "http://app:3000/\t/evil.test": "/evil.test",
	} {
		got := l.Apply([]byte("beforeHTTP/1.1 302 Found\r\nlocation: "+sent+"\r\nA: b\r\n"), len("before"))
		if string(got) != "beforeHTTP/1.1 302 Found\r\nLocation: "+want+"\r\nA: b\r\n" {
			t.Errorf("%s: %q", sent, got)
		}
	}
}

func TestLocations_alsoHoldForRefresh(t *testing.T) {
	t.Parallel()
	for sent, want := range map[string]string{"0; URL=http://app:3000/a?b=c": "0; URL=/a?b=c", "5": "5", "0;/a?b=http://app:3000/": "0;/a?b=http://app:3000/", "1;url=/b": "1;url=/b"} {
		got := Locations{"//app:3000/": "/"}.Apply([]byte("HTTP/1.1 200 OK\r\nrefresh: "+sent+"\r\nA: b\r\n"), 0)
		if string(got) != "HTTP/1.1 200 OK\r\nRefresh: "+want+"\r\nA: b\r\n" {
			t.Errorf("%s: %q", sent, got)
		}
	}
}
