package proxy

import (
	"bytes"
	"crypto/tls"
	"fmt"

	"shoal/api/ingress"
	"shoal/core/assignment"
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

// load gives a route what it needs besides its certificate.
func (l credentialLoader) load(r *route) {
	r.users = l.users(r.Route)
	r.clientCA = l.clientCA(r.Route)
	for _, page := range r.ErrorPages {
		if r.pages == nil {
			r.pages = map[string][]byte{}
		}
		r.pages[page.Config] = l.data[ingress.ConfigKey(page.Config)].Data
	}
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
	if r.BasicAuth == "" && len(r.Users) == 0 {
		return nil
	}
	key := ingress.SecretKey(r.BasicAuth)
	name := r.BasicAuth
	text := []byte(l.data[key].Data)
	if name == "" {
		text = r.UserFile()
		name = string(text)
	}
	if f := l.next.userFiles[name]; f != nil {
		return f
	}
	f := l.old.userFiles[name]
	if f == nil || !bytes.Equal(f.text, text) {
		f = newUserFile(text)
	}
	l.next.userFiles[name] = f
	if f.err != nil {
		l.problem(r, "refuses all requests", key, f.err)
	}
	return f
}

// clientCA returns nil only for a route that requires no certificate.
func (l credentialLoader) clientCA(r *ingress.Route) *clientCA {
	if r.ClientCA == "" {
		return nil
	}
	if ca := l.next.clientCAs[r.ClientCA]; ca != nil {
		return ca
	}
	key := ingress.SecretKey(r.ClientCA)
	ca := l.old.clientCAs[r.ClientCA]
	if ca == nil || !bytes.Equal(ca.text, l.data[key].Data) {
		ca = &clientCA{text: l.data[key].Data}
		ca.roots, ca.err = ingress.ParseClientCAs(ca.text)
	}
	l.next.clientCAs[r.ClientCA] = ca
	if ca.err != nil {
		l.problem(r, "refuses all requests", key, ca.err)
	}
	return ca
}

func (l credentialLoader) problem(r *ingress.Route, effect, key string, err error) {
	cause := "is invalid: " + err.Error()
	if len(l.data[key].Data) == 0 {
		cause = "is missing: create it with 'shoal secret create'"
	}
	l.next.problems = append(l.next.problems, fmt.Sprintf("route %s %s, because %s %s", r.Match(), effect, key, cause))
}
