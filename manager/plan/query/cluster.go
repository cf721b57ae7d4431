package query

import (
	"crypto/x509"
	"encoding/pem"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/raftstore/state"
)

// PresentSpec adds shoal's cluster settings to Docker's spec.
func PresentSpec(c *state.Cluster, spec swarm.Spec) api.SwarmSpec {
	out := api.SwarmSpec{Spec: spec}
	if c.Rebalance != "" {
		out.Rebalance = &c.Rebalance
	}
	if c.StandbyAfter != 0 {
		out.StandbyAfter = &c.StandbyAfter
	}
	if c.Transport.Encrypt {
		out.Encrypt = new(api.EncryptAll)
	}
	if c.Transport.TunnelPort != 0 {
		out.TunnelPort = &c.Transport.TunnelPort
	}
	if c.Transport.MTU != 0 {
		out.MTU = &c.Transport.MTU
	}
	return out
}

// PresentCluster is what clients see of the cluster: everything but its keys.
func PresentCluster(c *state.Cluster) swarm.ClusterInfo {
	out := c.ClusterInfo // RootKey, TokenKey, GossipKeys, OverlayKeys and Tokens stay behind
	out.Spec.CAConfig.SigningCACert, out.Spec.CAConfig.SigningCAKey = "", ""
	if out.Spec.Labels == nil {
		out.Spec.Labels = map[string]string{}
	}
	if out.TLSInfo.TrustRoot == "" {
		out.TLSInfo = tlsInfo(c.RootCert)
	}
	return out
}

func tlsInfo(rootPEM []byte) swarm.TLSInfo {
	info := swarm.TLSInfo{TrustRoot: string(rootPEM)}
	if block, _ := pem.Decode(rootPEM); block != nil {
		if cert, err := x509.ParseCertificate(block.Bytes); err == nil {
			info.CertIssuerSubject, info.CertIssuerPublicKey = cert.RawSubject, cert.RawSubjectPublicKeyInfo
		}
	}
	return info
}
