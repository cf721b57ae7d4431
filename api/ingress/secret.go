package ingress

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"

	"shoal/internal/text/textfile"

	"golang.org/x/crypto/bcrypt"
)

// maxCost keeps a password check below about half a second of a proxy that all routes share.
const maxCost = 12

// SecretKey names a secret among the credentials that ingress nodes receive.
func SecretKey(name string) string { return "secret/" + name }

// ConfigKey names a config among them.
func ConfigKey(name string) string { return "config/" + name }

// CertificateKey names the managed certificate of a host among them. It has the chain and the key in PEM.
func CertificateKey(host string) string { return "certificate/" + host }

// ParseUsers reads an htpasswd file, and returns the bcrypt hashes by user. Errors do not quote the file.
func ParseUsers(file []byte) (map[string][]byte, error) {
	users := map[string][]byte{}
	for i, line := range strings.Split(string(textfile.ToUTF8(file)), "\n") {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		name, hash, _ := strings.Cut(line, ":")
		cost, err := bcrypt.Cost([]byte(hash))
		if err != nil || cost > maxCost {
			return nil, fmt.Errorf("line %d is not USER:HASH with bcrypt and a cost of at most %d: create it with 'htpasswd -nB USER'", i+1, maxCost)
		}
		users[name] = []byte(hash)
	}
	if len(users) == 0 {
		return nil, errors.New("it has no users: add a line from 'htpasswd -nB USER'")
	}
	return users, nil
}

// ParseClientCAs reads the certificates of a ClientCA secret. Errors do not quote the file.
func ParseClientCAs(file []byte) (*x509.CertPool, error) {
	text := plainPEM(file)
	if bytes.Contains(text, []byte("PRIVATE KEY-----")) {
		return nil, errors.New("it has a private key, which every ingress node would receive: store only the authorities' certificates")
	}
	pool := x509.NewCertPool()
	if !pool.AppendCertsFromPEM(text) {
		return nil, errors.New("it has no certificate: store the authorities' certificates in PEM")
	}
	return pool, nil
}
