package proxy

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"fmt"

	"shoal/api/assignment"
	"shoal/api/ingress"
)

// certificateKeys name the credentials of a certificate.
type certificateKeys struct{ chain, key string }

type certificate struct {
	chain, key []byte
	parsed     *tls.Certificate // nil with err
	err        error
}

// credentialLoader adds credentials and their problems to the next index. It parses only those that changed.
type credentialLoader struct {
	data      map[string]assignment.Credential
	old, next *index
}

func (l credentialLoader) certificate(r *ingress.Route) *tls.Certificate {
	if r.TLS == ingress.TLSOff {
		return nil
	}
	keys := certificateKeys{chain: ingress.CertificateKey(r.Host)}
	if !r.Managed() {
		keys.chain = ingress.SecretKey(r.TLSSecret)
	}
	if r.KeySecret != "" && r.KeySecret != r.TLSSecret {
		keys.key = ingress.SecretKey(r.KeySecret)
	}
	if c := l.next.certificates[keys]; c != nil {
		return c.parsed
	}
	chain, key := l.data[keys.chain].Data, l.data[keys.key].Data
	if r.Managed() && len(chain) == 0 {
		return nil // managers report why it is pending
	}
	c := l.old.certificates[keys]
	if c == nil || !bytes.Equal(c.chain, chain) || !bytes.Equal(c.key, key) {
		parsed, err := ingress.ParseCertificate(chain, key)
		c = &certificate{chain: chain, key: key, err: err}
		if err == nil {
			c.parsed = &parsed
		}
	}
	l.next.certificates[keys] = c
	if c.err != nil {
		l.problem(r, "has no certificate", keys.chain, fmt.Errorf("%w: replace it with a chain and its key in PEM", c.err))
	}
	return c.parsed
}

// users returns nil only for a route without authentication.
func (l credentialLoader) users(r *ingress.Route) *userFile {
	if r.BasicAuth == "" {
		return nil
	}
	if f := l.next.userFiles[r.BasicAuth]; f != nil {
		return f
	}
	key := ingress.SecretKey(r.BasicAuth)
	f := l.old.userFiles[r.BasicAuth]
	if f == nil || !bytes.Equal(f.text, l.data[key].Data) {
		f = newUserFile(l.data[key].Data)
	}
	l.next.userFiles[r.BasicAuth] = f
	if f.err != nil {
		l.problem(r, "refuses all requests", key, f.err)
	}
	return f
}

func (l credentialLoader) problem(r *ingress.Route, effect, key string, err error) {
	cause := "is invalid: " + err.Error()
	if len(l.data[key].Data) == 0 {
		cause = "is missing: create it with 'shoal secret create'"
	}
	l.next.problems = append(l.next.problems, fmt.Sprintf("route %s %s, because %s %s", r.Match(), effect, key, cause))
}

// certificate uses a wildcard's for a host that has none. With nil, the client gets the alert "unrecognized name".
func (p *Proxy) certificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	ix := p.index.Load()
	name := hostName(cmp.Or(hello.ServerName, hello.Conn.LocalAddr().String())) // clients send no name for an IP address
	for _, candidate := range []string{name, ingress.Wildcard(name), ingress.AnyHost} {
		if h := ix.hosts[candidate]; h != nil && h.certificate != nil {
			return h.certificate, nil
		}
	}
	return nil, nil
}
