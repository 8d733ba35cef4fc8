package holdfast

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
)

// A TLSMode selects whether connections use TLS.
type TLSMode string

// The default mode is TLSRequired if any other TLS option is set or an endpoint starts with https://, and
// TLSOff otherwise.
const (
	TLSOff      TLSMode = "off"
	TLSOptional TLSMode = "optional" // uses plaintext with members that have no TLS, during a migration
	TLSRequired TLSMode = "required"
)

// TLSOptions configures TLS. The client reads the PEM files again for each new connection, so you can renew
// certificates while the program runs.
type TLSOptions struct {
	Mode TLSMode // HOLDFAST_TLS
	// Certs (HOLDFAST_CERTS) is a directory from "holdfast cert client". Its ca.pem, cert.pem, key.pem and
	// crl.pem are the defaults of the next four fields.
	Certs string
	CA    string // HOLDFAST_CA; the default is the system's CAs
	Cert  string // HOLDFAST_CERT
	Key   string // HOLDFAST_KEY
	CRL   string // HOLDFAST_CRL
	// Auto (HOLDFAST_AUTO_TLS) accepts any certificate, for members that run with --auto-tls.
	Auto bool
}

func (o TLSOptions) hasFiles() bool { return o.Certs+o.CA+o.Cert+o.Key+o.CRL != "" }

func (o *TLSOptions) readEnvironment() error {
	if o.hasFiles() || o.Auto {
		return nil
	}
	if o.Mode == "" {
		o.Mode = TLSMode(variable("TLS"))
	}
	o.Certs, o.CA, o.CRL = variable("CERTS"), variable("CA"), variable("CRL")
	o.Cert, o.Key = variable("CERT"), variable("KEY")
	return readFlag("AUTO_TLS", &o.Auto)
}

// A tlsDialer opens TLS connections with the newest usable files.
type tlsDialer struct {
	options TLSOptions
	config  atomic.Pointer[tls.Config]
}

// newTLSDialer returns nil if TLS is off.
func newTLSDialer(o TLSOptions) (*tlsDialer, error) {
	switch {
	case o.Mode == TLSOff, o.Mode == "" && !o.Auto && !o.hasFiles():
		return nil, nil
	case o.Mode != "" && o.Mode != TLSOptional && o.Mode != TLSRequired:
		return nil, reject(ErrInvalidArgument,
			"TLS mode (HOLDFAST_TLS) %q is not off, optional or required", o.Mode)
	case o.Auto && o.hasFiles():
		return nil, reject(ErrInvalidArgument, "automatic TLS verifies no certificates, so it cannot be "+
			"combined with certificate files; use one or the other")
	}
	config, err := o.load()
	if err != nil {
		return nil, reject(ErrInvalidArgument, "TLS: %v", err)
	}
	d := &tlsDialer{options: o}
	d.config.Store(config)
	return d, nil
}

// reload keeps the previous configuration while the files are unusable, such as in the middle of a renewal.
func (d *tlsDialer) reload() *tls.Config {
	if config, err := d.options.load(); err == nil {
		d.config.Store(config)
	}
	return d.config.Load().Clone()
}

func (d *tlsDialer) dial(ctx context.Context, dial dialFunc, address string, protocols []string) (net.Conn, error) {
	plain, err := dial(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	config := d.reload()
	config.NextProtos = protocols
	config.ServerName, _, _ = net.SplitHostPort(address)
	conn := tls.Client(plain, config)
	if err = conn.HandshakeContext(ctx); err == nil {
		return conn, nil
	}
	plain.Close()
	if d.options.Mode == TLSOptional && ctx.Err() == nil && !isCertificateError(err) {
		return dial(ctx, "tcp", address)
	}
	// A member without TLS responds with this alert, for which crypto/tls exports no type.
	if strings.HasSuffix(err.Error(), "tls: handshake failure") || errors.As(err, &tls.RecordHeaderError{}) {
		return nil, fmt.Errorf("TLS handshake: %w (if the member has no TLS, connect without TLS)", err)
	}
	return nil, fmt.Errorf("TLS handshake: %w", err)
}

func (o TLSOptions) load() (*tls.Config, error) {
	if err := o.findFiles(); err != nil {
		return nil, err
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: o.Auto}
	if o.CA != "" {
		text, err := readPEM("CA", o.CA)
		if err != nil {
			return nil, err
		}
		if config.RootCAs = x509.NewCertPool(); !config.RootCAs.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("CA file %s contains no certificate in PEM format", o.CA)
		}
	}
	if o.Cert != "" || o.Key != "" {
		pair, err := loadKeyPair(o.Cert, o.Key)
		if err != nil {
			return nil, err
		}
		config.Certificates = []tls.Certificate{pair}
	}
	if o.CRL != "" {
		lists, err := loadRevocationLists(o.CRL)
		if err != nil {
			return nil, err
		}
		config.VerifyConnection = lists.verify
	}
	return config, nil
}

func (o *TLSOptions) findFiles() error {
	if o.Certs == "" {
		return nil
	}
	found := false
	for name, path := range map[string]*string{"ca": &o.CA, "cert": &o.Cert, "key": &o.Key, "crl": &o.CRL} {
		candidate := filepath.Join(o.Certs, name+".pem")
		if _, err := os.Stat(candidate); err == nil {
			if found = true; *path == "" {
				*path = candidate
			}
		}
	}
	if !found {
		return fmt.Errorf("found no ca.pem, cert.pem, key.pem or crl.pem in %s; "+
			`create a certificate directory with "holdfast cert client NAME"`, o.Certs)
	}
	return nil
}

func readPEM(purpose, path string) ([]byte, error) {
	text, err := readStart(path, 16<<20)
	if err != nil {
		return nil, fmt.Errorf("cannot read the %s file: %w", purpose, err)
	}
	return text, nil
}

func loadKeyPair(certFile, keyFile string) (pair tls.Certificate, err error) {
	if certFile == "" || keyFile == "" {
		return pair, errors.New("a client certificate needs both Cert and Key; set the missing one")
	}
	cert, err := readPEM("certificate", certFile)
	if err != nil {
		return pair, err
	}
	key, err := readPEM("key", keyFile)
	if err != nil {
		return pair, err
	}
	if pair, err = tls.X509KeyPair(cert, key); err != nil {
		err = fmt.Errorf("%s and %s: %w", certFile, keyFile, err)
	}
	return pair, err
}

type revocationLists []*x509.RevocationList

func loadRevocationLists(path string) (lists revocationLists, err error) {
	text, err := readPEM("CRL", path)
	if err != nil {
		return nil, err
	}
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		list, err := x509.ParseRevocationList(block.Bytes)
		if err != nil {
			return nil, fmt.Errorf("CRL file %s: %w", path, err)
		}
		lists = append(lists, list)
	}
	if lists == nil {
		return nil, fmt.Errorf("CRL file %s contains no revocation list in PEM format", path)
	}
	return lists, nil
}

var errRevoked = errors.New("the member's certificate has been revoked")

func (lists revocationLists) verify(state tls.ConnectionState) error {
	for _, chain := range state.VerifiedChains {
		for i := 0; i+1 < len(chain); i++ {
			if lists.revokes(chain[i], chain[i+1]) {
				return errRevoked
			}
		}
	}
	return nil
}

func (lists revocationLists) revokes(cert, issuer *x509.Certificate) bool {
	for _, list := range lists {
		for _, revoked := range list.RevokedCertificateEntries {
			if revoked.SerialNumber.Cmp(cert.SerialNumber) == 0 && list.CheckSignatureFrom(issuer) == nil {
				return true
			}
		}
	}
	return false
}

// isCertificateError reports whether either side rejected the other side's certificate.
func isCertificateError(err error) bool {
	var alert *net.OpError
	if errors.As(err, &alert) && alert.Op == "remote error" {
		return strings.Contains(alert.Err.Error(), "certificate")
	}
	return errors.Is(err, errRevoked) || strings.Contains(err.Error(), "x509: ")
}
