package services

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/rondel-project/rondel/agent/config"
	"github.com/rondel-project/rondel/api"
)

// withShop returns services with the instance shop, and its port.
func withShop(t *testing.T, h http.HandlerFunc) (*Services, int) {
	t.Helper()
	app := httptest.NewServer(h)
	t.Cleanup(app.Close)
	s, port := newServices(t, t.Output(), config.Runtime{}), app.Listener.Addr().(*net.TCPAddr).Port
	if _, err := s.Register(api.ServiceRegistration{ID: "shop", Name: "shop", Port: port}); err != nil {
		t.Fatal(err)
	}
	return s, port
}

// The command would tell the operator to stop the old version, which is the only one.
func TestDeploy_toAnotherNameOfTheSamePlace(t *testing.T) {
	t.Parallel()
	s, port := withShop(t, func(http.ResponseWriter, *http.Request) {})
	for _, address := range []string{"localhost", "::ffff:127.0.0.1"} {
		out, err := s.Deploy(t.Context(), "shop", api.Deployment{Address: address, Port: port}, false)
		if err != nil || out.From != out.To || s.Services()[0].Address != address {
			t.Errorf("%s: %+v, %v", address, out, err)
		}
	}
}

func TestDeploy_rejectsWhatIsNoAddress(t *testing.T) {
	t.Parallel()
	s, port := withShop(t, func(http.ResponseWriter, *http.Request) {})
	for address, want := range map[string]string{
		"::ffff:0.0.0.0": "wildcard", "::%lo": "wildcard", "::1%lo\x1b[2J": "interface", "::1%]/up?": "interface", "::1%" + strings.Repeat("x", 300): "interface",
	} {
		if _, err := s.Deploy(t.Context(), "shop", api.Deployment{Address: address, Port: port}, true); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: %v", address, err)
		}
	}
}

func TestDeploy_checksFewVersionsAtOnce(t *testing.T) {
	t.Parallel()
	arrived := make(chan struct{}, maxDeploying)
	s, port := withShop(t, func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/slow" {
			arrived <- struct{}{}
			<-r.Context().Done()
		}
	})
	deploy := func(ctx context.Context, path string) error {
		_, err := s.Deploy(ctx, "shop", api.Deployment{Port: port, Check: path}, true)
		return err
	}
	ctx, cancel := context.WithCancel(t.Context())
	var all sync.WaitGroup
	for range maxDeploying {
		all.Go(func() { _ = deploy(ctx, "/slow") }) // it is cancelled
		<-arrived
	}
	if err := deploy(t.Context(), "/"); !strings.Contains(fmt.Sprint(err), "which is the limit") {
		t.Errorf("beyond the limit: %v", err)
	}
	cancel()
	all.Wait()
	if err := deploy(t.Context(), "/"); err != nil {
		t.Errorf("afterwards: %v", err)
	}
}
