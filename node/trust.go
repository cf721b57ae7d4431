package node

import (
	"github.com/docker/docker/api/types/swarm"

	"shoal/core/assignment"
)

// trust is what this node tells the managers of its certificate.
func (m *member) trust() (swarm.TLSInfo, <-chan struct{}) {
	own := m.credential.Load()
	changed := own.Changed()
	issuer := own.Issuer()
	return swarm.TLSInfo{
		TrustRoot: string(own.RootPEM()), CertIssuerSubject: issuer.RawSubject, CertIssuerPublicKey: issuer.RawSubjectPublicKeyInfo,
	}, changed
}

// onTrust takes the cluster's root, and has the certificate renewed if another
// one signs now.
func (m *member) onTrust(t assignment.Trust) {
	own := m.credential.Load()
	if err := own.Trust(t.Root); err != nil {
		// The certificate comes first: the managers wait for that, and tell again.
		m.log.Error("failed to install the cluster's root certificate", "error", err)
	}
	m.renewer.SetIssuer(t.Issuer)
}
