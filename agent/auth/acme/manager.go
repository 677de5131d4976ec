package acme

import (
	"context"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/mholt/acmez/v3/acme"
)

const (
	requestTimeout = 30 * time.Second // one request to the authority
	orderTimeout   = 3 * time.Minute  // one attempt at an order
	peerTimeout    = 2 * time.Second  // other agents

	maxOrders = 8 // at a time, since CAs limit requests per second
)

// Options are the options of a manager.
type Options struct {
	Hosts     []string // lower case
	Directory string   // of the authority
	Email     string   // for messages of the authority; "": none
	Roots     *x509.CertPool
	Dir       string // of account and certificates; "": in memory
	HTTP, TLS bool   // open ports, which decide the types of challenges

	// EABKeyID and EABKey bind the account to one that the CA has issued. The key is unpadded base64url.
	EABKeyID, EABKey string

	// Changed receives all certificates after a change.
	Changed func([]*tls.Certificate)
	// Previous is the manager that this one replaces, or nil. Its certificates, the pauses and unfinished
	// orders of the hosts that stay, and the challenges of other agents are taken over.
	Previous *Manager
	Peers    Peers // nil: this agent is alone
	Log      hclog.Logger
}

// Peers are the other agents of the cluster. The methods may block until ctx ends.
type Peers interface {
	// Response returns the response to a challenge from another agent.
	Response(ctx context.Context, kind Kind, name string) ([]byte, bool)
	// Send sends a response to all others, before the authority asks.
	Send(ctx context.Context, kind Kind, name string, response []byte)
	// Bundles returns the others' certificates for a host, with keys.
	Bundles(ctx context.Context, host string) [][]byte
	// IsOrderer reports whether this agent orders for all. It returns false until the agent
	// knows the others.
	IsOrderer() bool
}

// Manager keeps a certificate for each host. Its methods may be called from any
// goroutine.
type Manager struct {
	opt       Options
	log       hclog.Logger
	ca        string // see caID
	dir       string
	transport *http.Transport
	responses responses
	account   chan acme.Account // holds the account while nobody registers it
	orders    chan struct{}     // one entry for each running order
	key       crypto.Signer     // of the account; nil without hosts

	handovers map[string]*atomic.Pointer[handover] // by host; shared with the managers before and after this one

	changing sync.Mutex        // orders the calls of Changed, and guards unsaved
	unsaved  map[string][]byte // contents of files that could not be written

	mu      sync.Mutex // guards bundles
	bundles map[string]*bundle
}

// New returns a manager with the certificates in the folder. It starts nothing.
func New(opt Options) (*Manager, error) {
	m := &Manager{
		opt: opt, ca: caID(opt.Directory), log: opt.Log.Named("acme"), bundles: map[string]*bundle{},
		responses: responses{own: map[challengeID][]byte{}, received: map[challengeID]peerResponse{}, requests: make(chan struct{}, maxPeerRequests)},
		account:   make(chan acme.Account, 1), orders: make(chan struct{}, maxOrders), unsaved: map[string][]byte{},
		transport: &http.Transport{
			Proxy: http.ProxyFromEnvironment, MaxIdleConns: 2, IdleConnTimeout: time.Minute,
			TLSClientConfig: &tls.Config{RootCAs: opt.Roots, MinVersion: tls.VersionTLS12},
		},
	}
	m.handovers = map[string]*atomic.Pointer[handover]{}
	for _, name := range opt.Hosts {
		m.handovers[name] = new(atomic.Pointer[handover])
	}
	m.takeOver(opt.Previous)
	m.opt.Previous = nil
	if len(opt.Hosts) == 0 { // it only answers the challenges of other agents
		m.notify()
		return m, nil
	}
	key, err := m.open()
	if err != nil {
		return nil, err
	}
	m.key = key
	account := acme.Account{PrivateKey: key, TermsOfServiceAgreed: true}
	if opt.Email != "" {
		account.Contact = []string{"mailto:" + opt.Email}
	}
	m.account <- account
	m.notify()
	return m, nil
}

// Run obtains and renews certificates until ctx ends.
func (m *Manager) Run(ctx context.Context) error {
	defer m.transport.CloseIdleConnections()
	var hosts sync.WaitGroup
	defer hosts.Wait()
	for _, name := range m.opt.Hosts {
		if len(m.kinds()) > 0 { // with closed ports an order could only fail
			hosts.Go(func() { m.keepCurrent(ctx, name) })
		}
	}
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-time.After(time.Minute):
		}
		m.saveAgain()
	}
	return nil
}

// kinds returns the challenges that are possible with the open ports.
func (m *Manager) kinds() (list []Kind) {
	if m.opt.HTTP {
		list = append(list, HTTP01)
	}
	if m.opt.TLS {
		list = append(list, TLSALPN01)
	}
	if m.opt.TLS && !m.opt.HTTP { // a CDN may redirect the CA's request to HTTPS
		list = append(list, HTTP01)
	}
	return list
}

// install replaces the certificate and stores it.
func (m *Manager) install(name string, b *bundle) {
	m.changing.Lock()
	defer m.changing.Unlock()
	m.save(m.file(name), b.text)
	m.mu.Lock()
	m.bundles[name] = b
	m.mu.Unlock()
	m.notify()
}

func (m *Manager) notify() {
	m.mu.Lock()
	var all []*tls.Certificate
	for _, name := range m.opt.Hosts {
		if b := m.bundles[name]; b != nil {
			all = append(all, b.cert)
		}
	}
	m.mu.Unlock()
	m.opt.Changed(all)
}

func (m *Manager) current(name string) *bundle {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.bundles[name]
}

// Bundle returns the certificate for a host with its key, for another agent.
func (m *Manager) Bundle(name string) []byte {
	if b := m.current(name); b != nil {
		return b.text
	}
	return nil
}

// IsOfAnotherCA reports whether the host has a certificate that is not known to be from the configured CA.
// It is served until that CA has issued one.
func (m *Manager) IsOfAnotherCA(name string) bool {
	b := m.current(name)
	return b != nil && !m.isOwn(b)
}

// Covers reports whether this manager obtains the host's certificate.
func (m *Manager) Covers(name string) bool { return slices.Contains(m.opt.Hosts, name) }
