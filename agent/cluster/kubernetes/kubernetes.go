package kubernetes

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// Account is where Kubernetes mounts the credentials of a pod:
// https://kubernetes.io/docs/tasks/run-application/access-api-from-pod/
const Account = "/var/run/secrets/kubernetes.io/serviceaccount"

const (
	timeout = 3 * time.Second
	// maxObject is more than etcd stores for one object.
	maxObject = 4 << 20
	zoneLabel = "topology.kubernetes.io/zone"
)

// API is the API server of a pod's cluster.
type API struct {
	Address string // host:port
	Account string // the directory with the files token, namespace and ca.crt
}

// OfThisPod returns the API server that the environment names.
func OfThisPod() API {
	return API{Address: net.JoinHostPort(os.Getenv("KUBERNETES_SERVICE_HOST"), os.Getenv("KUBERNETES_SERVICE_PORT")), Account: Account}
}

// Ordinal returns the number of a StatefulSet's pod. It reports false for any other name.
func Ordinal(statefulSet, pod string) (int, bool) {
	digits, ok := strings.CutPrefix(pod, statefulSet+"-")
	n, err := strconv.ParseUint(digits, 10, 16)
	return int(n), ok && err == nil
}

// Replicas returns how many pods a StatefulSet in this pod's namespace should have.
func (a API) Replicas(ctx context.Context, statefulSet string) (int, error) {
	namespace, err := os.ReadFile(filepath.Join(a.Account, "namespace"))
	if err != nil {
		return 0, err
	}
	o, err := a.get(ctx, "/apis/apps/v1/namespaces/"+string(namespace)+"/statefulsets/"+statefulSet)
	if err == nil && o.Spec.Replicas == nil {
		err = errors.New("the response has no spec.replicas")
	}
	if err != nil {
		return 0, fmt.Errorf("read the StatefulSet %s: %w", statefulSet, err)
	}
	return int(*o.Spec.Replicas), nil
}

// Zone returns the zone of a node, or "" if it has none.
func (a API) Zone(ctx context.Context, node string) (string, error) {
	o, err := a.get(ctx, "/api/v1/nodes/"+node)
	if err != nil {
		return "", fmt.Errorf("read the node %s: %w", node, err)
	}
	return o.Metadata.Labels[zoneLabel], nil
}

// object has the fields of a response that an agent uses.
type object struct {
	Message  string // of an error
	Metadata struct{ Labels map[string]string }
	Spec     struct{ Replicas *uint16 }
}

// get reads the credentials for each request, because the kubelet renews them.
func (a API) get(ctx context.Context, path string) (object, error) {
	token, tokenErr := os.ReadFile(filepath.Join(a.Account, "token"))
	authorities, caErr := os.ReadFile(filepath.Join(a.Account, "ca.crt"))
	if tokenErr != nil || caErr != nil {
		return object{}, errors.Join(tokenErr, caErr)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authorities)
	client := http.Client{Timeout: timeout, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, (&url.URL{Scheme: "https", Host: a.Address, Path: path}).String(), nil)
	if err != nil {
		return object{}, err
	}
	request.Header.Set("Authorization", "Bearer "+string(token))
	response, err := client.Do(request)
	if err != nil {
		return object{}, err
	}
	defer func() { _ = response.Body.Close() }() // it was only read
	return decode(response.StatusCode, response.Body)
}

func decode(status int, body io.Reader) (o object, err error) {
	err = json.NewDecoder(io.LimitReader(body, maxObject)).Decode(&o)
	if status != http.StatusOK {
		return object{}, fmt.Errorf("status %d: %.300q", status, o.Message)
	}
	return o, err
}
