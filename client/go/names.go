package holdfast

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"time"
)

const (
	lookupInterval = time.Second
	lookupTimeout  = time.Minute
)

// A lookupFunc returns the IP addresses of a host name.
type lookupFunc func(ctx context.Context, name string) ([]string, error)

// A host is a configured or discovered HOST:PORT, with one endpoint for each of its addresses.
type host struct {
	name       string
	configured bool
	isLiteral  bool // an IP address, or a name that a proxy resolves

	// Guarded by members.mu.
	endpoints  []*endpoint
	resolving  bool
	nextLookup time.Time // the earliest start of the next lookup
	err        error     // of the last lookup
}

// newHost starts the first lookup. The caller must hold m.mu.
func (m *members) newHost(name string, configured bool) *host {
	h := &host{name: name, configured: configured}
	if _, err := netip.ParseAddrPort(name); err == nil || m.dialer.usesProxy(name) {
		h.isLiteral, h.endpoints = true, []*endpoint{{host: h, address: name}}
	}
	m.resolve(h)
	return h
}

// resolve schedules a lookup, which outlives the call that needs it. The caller must hold m.mu.
func (m *members) resolve(h *host) {
	if h.isLiteral || h.resolving {
		return
	}
	h.resolving = true
	pause := time.Until(h.nextLookup)
	go func() {
		if !sleep(m.connected, pause) {
			return
		}
		next := time.Now().Add(lookupInterval)
		addresses, err := m.addressesOf(h.name)
		m.mu.Lock()
		defer m.mu.Unlock()
		if h.resolving, h.nextLookup, h.err = false, next, err; err == nil {
			h.setAddresses(addresses)
			m.reconcile()
		}
		close(m.resolved)
		m.resolved = make(chan struct{})
	}()
}

func (m *members) addressesOf(hostPort string) (addresses []string, err error) {
	ctx, cancel := context.WithTimeout(m.connected, lookupTimeout)
	defer cancel()
	name, port, _ := net.SplitHostPort(hostPort)
	ips, err := m.lookup(ctx, name)
	if err == nil && len(ips) == 0 {
		err = errors.New("the name has no address")
	}
	for _, ip := range ips {
		addresses = append(addresses, net.JoinHostPort(ip, port))
	}
	return addresses, err
}

// setAddresses keeps the penalty of each address that remains.
func (h *host) setAddresses(addresses []string) {
	known, added := map[string]*endpoint{}, map[string]bool{}
	for _, e := range h.endpoints {
		known[e.address] = e
	}
	h.endpoints = nil
	for _, address := range addresses {
		if known[address] == nil {
			known[address] = &endpoint{host: h, address: address}
		}
		if !added[address] && len(h.endpoints) < maxMembers {
			added[address], h.endpoints = true, append(h.endpoints, known[address])
		}
	}
}
