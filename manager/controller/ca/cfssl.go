package ca

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/internal/net/outbound"
	"shoal/internal/net/pki"
)

const (
	// outsideTimeout is for one question to one CA, as in Swarm.
	outsideTimeout = 5 * time.Second
	// maxAnswer is far above the size of a certificate.
	maxAnswer = 1 << 20
	// crossProfile is what Swarm calls the signing profile for roots, which a CA
	// has to have for its root to be replaced.
	crossProfile = "CA"
)

// showCert is the certificate with which a manager shows a CA who asks; nil: it
// has none yet.
type showCert func(*tls.CertificateRequestInfo) (*tls.Certificate, error)

// signRequest is cfssl's, as its endpoint "sign" takes it.
type signRequest struct {
	Hosts   []string      `json:"hosts"`
	Request string        `json:"certificate_request"`
	Subject *cfsslSubject `json:"subject,omitempty"`
	Profile string        `json:"profile,omitempty"`
	Label   string        `json:"label,omitempty"`
}

type cfsslSubject struct {
	CN    string      `json:"CN"`
	Names []cfsslName `json:"names"`
}

type cfsslName struct {
	O  string `json:"O"`
	OU string `json:"OU"`
}

type cfsslAnswer struct {
	Success bool `json:"success"`
	Result  struct {
		Certificate string `json:"certificate"`
	} `json:"result"`
	Errors []struct {
		Code    int    `json:"code"`
		Message string `json:"message"`
	} `json:"errors"`
}

// outside is a CA that is not part of the cluster.
type outside struct {
	*swarm.ExternalCA
	show showCert
}

// sign asks the CA for a certificate. Who it is for, the managers say: names in
// the request do not count.
func (o outside) sign(ctx context.Context, csrPEM []byte, identity pki.Identity, hosts []string) ([]byte, error) {
	unit := identity.Unit()
	request := signRequest{
		Hosts: []string{unit, identity.NodeID}, Request: string(csrPEM), Profile: o.Options["profile"], Label: o.Options["label"],
		Subject: &cfsslSubject{CN: identity.NodeID, Names: []cfsslName{{O: identity.ClusterID, OU: unit}}},
	}
	for _, host := range hosts {
		if host != "" {
			request.Hosts = append(request.Hosts, host)
		}
	}
	return o.post(ctx, o.URL, request)
}

// cross asks the CA to certify the key of the root that is to replace its own.
func (o outside) cross(ctx context.Context, csrPEM []byte) ([]byte, error) {
	return o.post(ctx, o.URL, signRequest{Hosts: []string{}, Request: string(csrPEM), Profile: crossProfile, Label: o.Options["label"]})
}

// root asks the CA for its root certificate, where cfssl tells it.
func (o outside) root(ctx context.Context) ([]byte, error) {
	base, ok := strings.CutSuffix(o.URL, "/sign")
	if !ok {
		return nil, fmt.Errorf("external CA %s: cannot discover the root certificate unless the URL ends in /sign: specify it with cacert=FILE: %w", o.URL, errdefs.ErrInvalidArgument)
	}
	return o.post(ctx, base+"/info", signRequest{Label: o.Options["label"]})
}

// post sends a question to the CA and returns the certificate in the answer.
func (o outside) post(ctx context.Context, url string, question signRequest) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, outsideTimeout)
	defer cancel()
	body, err := json.Marshal(question)
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return nil, fmt.Errorf("external CA %s: %w: %w", url, err, errdefs.ErrInvalidArgument)
	}
	request.Header.Set("Content-Type", "application/json")
	transport := outbound.NewTransport(o.tls())
	defer transport.CloseIdleConnections()
	response, err := (&http.Client{Transport: transport}).Do(request)
	if err != nil {
		if cause := errors.Unwrap(err); cause != nil {
			err = cause // without the URL once more
		}
		return nil, fmt.Errorf("external CA %s: %w: %w", url, err, errdefs.ErrUnavailable)
	}
	defer response.Body.Close()
	certPEM, err := readAnswer(response)
	if err != nil {
		return nil, fmt.Errorf("external CA %s: %w", url, err)
	}
	return certPEM, nil
}

func readAnswer(response *http.Response) ([]byte, error) {
	body, err := io.ReadAll(io.LimitReader(response.Body, maxAnswer))
	if err != nil {
		return nil, fmt.Errorf("read response: %w: %w", err, errdefs.ErrUnavailable)
	}
	var answer cfsslAnswer
	err = json.Unmarshal(body, &answer)
	switch {
	case err == nil && len(answer.Errors) > 0 && !answer.Success:
		return nil, fmt.Errorf("request rejected (%s): %s (code %d): %w", response.Status, answer.Errors[0].Message, answer.Errors[0].Code, errdefs.ErrUnavailable)
	case response.StatusCode != http.StatusOK:
		return nil, fmt.Errorf("returned %s: %w", response.Status, errdefs.ErrUnavailable)
	case err != nil:
		return nil, fmt.Errorf("not a cfssl response: %w: %w", err, errdefs.ErrUnavailable)
	case !answer.Success || answer.Result.Certificate == "":
		return nil, fmt.Errorf("no certificate in response: %w", errdefs.ErrUnavailable)
	}
	return []byte(answer.Result.Certificate), nil
}

// tls trusts what this host trusts, and the root that the CA signs with.
func (o outside) tls() *tls.Config {
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	roots.AppendCertsFromPEM([]byte(o.CACert))
	return &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots, GetClientCertificate: o.show}
}
