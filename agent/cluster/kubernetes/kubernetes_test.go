package kubernetes

import (
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func serve(t *testing.T, objects map[string]string) API {
	t.Helper()
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		text, ok := objects[r.URL.Path]
		if !ok || r.Header.Get("Authorization") != "Bearer the-token" {
			w.WriteHeader(http.StatusForbidden)
			text = `{"message": "it is forbidden"}`
		}
		_, _ = fmt.Fprint(w, text)
	}))
	t.Cleanup(server.Close)
	a := API{Address: server.Listener.Addr().String(), Account: t.TempDir()}
	authority := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	for name, text := range map[string]string{"token": "the-token", "namespace": "shop", "ca.crt": string(authority)} {
		if err := os.WriteFile(filepath.Join(a.Account, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return a
}

func TestAPI(t *testing.T) {
	const sets = "/apis/apps/v1/namespaces/shop/statefulsets/"
	a := serve(t, map[string]string{
		sets + "five": `{"spec": {"replicas": 5}}`, sets + "zero": `{"spec": {"replicas": 0}}`, sets + "odd": `{}`,
		"/api/v1/nodes/n1": `{"metadata": {"labels": {"topology.kubernetes.io/zone": "eu-1a"}}}`,
	})
	for name, want := range map[string]string{"five": "5 <nil>", "zero": "0 <nil>", "odd": "no spec.replicas", "other": `403: "it is forbidden"`} {
		if got := fmt.Sprint(a.Replicas(t.Context(), name)); !strings.HasSuffix(got, want) {
			t.Errorf("%s: %s, not %s", name, got, want)
		}
	}
	if zone, err := a.Zone(t.Context(), "n1"); zone != "eu-1a" || err != nil {
		t.Errorf("zone %q, %v", zone, err)
	}
	if err := os.WriteFile(filepath.Join(a.Account, "ca.crt"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := a.Zone(t.Context(), "n1"); err == nil || !strings.Contains(err.Error(), "certificate") {
		t.Errorf("a server without a trusted certificate: %v", err)
	}
}

func TestOrdinal(t *testing.T) {
	for pod, want := range map[string]int{"rondel-0": 0, "rondel-12": 12, "rondel-b-1": -1, "7": -1, "rondel-": -1, "web-1": -1} {
		if got, ok := Ordinal("rondel", pod); ok != (want >= 0) || ok && got != want {
			t.Errorf("%s: %d, %v", pod, got, ok)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(200, `{"spec": {"replicas": 3}, "metadata": {"labels": {"a": "b"}}}`)
	f.Add(403, `{"message": "no", "spec": {"replicas": 3}}`)
	f.Fuzz(func(t *testing.T, status int, body string) {
		if _, err := decode(status, strings.NewReader(body)); status != http.StatusOK && err == nil {
			t.Error("an error counts as an object")
		}
	})
}
