package holdfast

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"net/netip"
	"sync"
)

// tlsPools holds a copy of the base transport for each address of one service. The address determines which
// certificates are valid, and no other service may reuse the connections.
type tlsPools struct {
	mu        sync.Mutex
	byAddress map[string]*http.Transport
}

// get returns the base itself if the base verifies certificates in its own way.
func (p *tlsPools) get(t *Transport, r *Resolver, address string) (http.RoundTripper, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if pool := p.byAddress[address]; pool != nil {
		return pool, nil
	}
	pool := cloneForTLS(t.base)
	if t.options.RequireServiceName && pool == nil {
		return nil, reject(ErrInvalidArgument, "RequireServiceName needs a base that is nil, or an *http.Transport "+
			"without a TLS dialer or InsecureSkipVerify; put other middleware around the Transport")
	}
	switch name := r.service + serviceSuffix; {
	case t.options.RequireServiceName:
		pool.TLSClientConfig.ServerName = name
	case pool == nil || pool.TLSClientConfig.ServerName != "":
		return t.base, nil
	default:
		acceptEither(pool.TLSClientConfig, name, address)
	}
	if p.byAddress == nil {
		p.byAddress = map[string]*http.Transport{}
		go func() {
			<-r.subscription.done
			p.mu.Lock()
			defer p.mu.Unlock()
			p.keepOnly(nil)
			p.byAddress = nil
		}()
	}
	p.keepOnly(r.Instances())
	p.byAddress[address] = pool
	return pool, nil
}

// keepOnly closes the pools of all other addresses. The caller must hold p.mu.
func (p *tlsPools) keepOnly(instances []Instance) {
	listed := make(map[string]bool, len(instances))
	for _, instance := range instances {
		listed[instance.Address] = true
	}
	for address, pool := range p.byAddress {
		if !listed[address] {
			pool.CloseIdleConnections()
			delete(p.byAddress, address)
		}
	}
}

// cloneForTLS returns nil unless the base leaves the verification of certificates to crypto/tls.
func cloneForTLS(base http.RoundTripper) *http.Transport {
	original, ok := base.(*http.Transport)
	//lint:ignore SA1019 A base can still set this field.
	if !ok || original.DialTLS != nil || original.DialTLSContext != nil {
		return nil
	}
	clone := original.Clone()
	if original.TLSNextProto["h2"] != nil { // The copied function would share the HTTP/2 connections of the base.
		clone.TLSNextProto, clone.ForceAttemptHTTP2 = nil, true
	}
	if clone.TLSClientConfig == nil {
		clone.TLSClientConfig = &tls.Config{}
	}
	if clone.TLSClientConfig.InsecureSkipVerify {
		return nil
	}
	return clone
}

// acceptEither replaces the standard verification, which supports only one name. The application's own
// callbacks run afterward, and receive the verified chains as usual.
func acceptEither(config *tls.Config, name, address string) {
	if ip, err := netip.ParseAddr(address); err == nil {
		config.ServerName, address = name, ip.WithZone("").String()
	}
	checkPeer, checkConnection := config.VerifyPeerCertificate, config.VerifyConnection
	config.InsecureSkipVerify, config.VerifyPeerCertificate = true, nil
	config.VerifyConnection = func(state tls.ConnectionState) (err error) {
		options := x509.VerifyOptions{Roots: config.RootCAs, Intermediates: x509.NewCertPool()}
		if config.Time != nil {
			options.CurrentTime = config.Time()
		}
		var raw [][]byte
		for _, certificate := range state.PeerCertificates {
			options.Intermediates.AddCert(certificate)
			raw = append(raw, certificate.Raw)
		}
		leaf := state.PeerCertificates[0] // crypto/tls rejects a server without a certificate.
		if state.VerifiedChains, err = leaf.Verify(options); err != nil {
			return err
		}
		if err = leaf.VerifyHostname(name); err != nil && leaf.VerifyHostname(address) != nil {
			return fmt.Errorf("the certificate is valid for neither %s nor %s: %w", name, address, err)
		}
		if checkPeer != nil {
			if err = checkPeer(raw, state.VerifiedChains); err != nil {
				return err
			}
		}
		if checkConnection != nil {
			return checkConnection(state)
		}
		return nil
	}
}
