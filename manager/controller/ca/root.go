package ca

import (
	"bytes"
	"context"
	"fmt"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/internal/net/pki"
	"shoal/raftstore/state"
)

// minRootLife is how long a root that a user brings must still be good for, as in
// Swarm.
const minRootLife = 365 * 24 * time.Hour

// The root is replaced in two steps. First certificates come from the next root,
// whose key the present one certifies, and every node renews its own; all trust
// the present root until then, so nobody is cut off, and a node that is away is
// waited for. Then all are told to trust the next root alone, and the tokens,
// which name the root, change with it.

// signer is the root that signs now: the next one, while there is one.
func signer(cluster *state.Cluster) (*pki.Root, error) {
	next := cluster.NextRoot
	if next == nil {
		return presentRoot(cluster)
	}
	root, err := readRoot(next.Cert, next.Key, next.TokenKey)
	if err != nil {
		return nil, fmt.Errorf("next root of cluster %s: %w", cluster.ID, err)
	}
	root.Cross = append(bytes.Clone(next.Cross), cluster.RootCross...)
	return root, nil
}

// presentRoot is the root that nodes trust and join tokens name.
func presentRoot(cluster *state.Cluster) (*pki.Root, error) {
	root, err := readRoot(cluster.RootCert, cluster.RootKey, cluster.TokenKey)
	if err != nil {
		return nil, fmt.Errorf("root of cluster %s: %w", cluster.ID, err)
	}
	root.Cross = cluster.RootCross
	return root, nil
}

func readRoot(certPEM, keyPEM, tokenKey []byte) (*pki.Root, error) {
	if len(keyPEM) == 0 {
		return pki.ForeignRoot(certPEM, tokenKey)
	}
	return pki.ParseRoot(certPEM, keyPEM)
}

// nextRoot makes the root that is to take the place of the present one, or reads
// the one that config brings; its key may stay with a CA outside.
func nextRoot(config swarm.CAConfig, present *pki.Root, now time.Time) (next *pki.Root, tokenKey []byte, err error) {
	certPEM, keyPEM := []byte(config.SigningCACert), []byte(config.SigningCAKey)
	switch {
	case len(certPEM) == 0 && len(keyPEM) == 0:
		next, err = pki.NewRoot(now)
		return next, nil, err
	case len(certPEM) == 0:
		return nil, nil, fmt.Errorf("CAConfig.SigningCAKey requires SigningCACert: specify both, or neither to generate a root: %w", errdefs.ErrInvalidArgument)
	case len(keyPEM) == 0:
		next, tokenKey, err = foreignRoot(certPEM)
	default:
		next, err = pki.ParseRoot(certPEM, keyPEM)
	}
	switch {
	case err != nil:
		return nil, nil, fmt.Errorf("CAConfig.SigningCACert, SigningCAKey: %w", err)
	case next.Foreign() && len(matching(withRoot(config.ExternalCAs, certPEM), next)) == 0:
		return nil, nil, fmt.Errorf("CAConfig.SigningCACert: the root key is missing: specify SigningCAKey or ExternalCAs: %w", errdefs.ErrInvalidArgument)
	case next.Cert.NotBefore.After(now) || next.Cert.NotAfter.Before(now.Add(minRootLife)):
		return nil, nil, fmt.Errorf("CAConfig.SigningCACert: valid from %s to %s, but must be valid for a year from now: %w",
			next.Cert.NotBefore.Format(time.DateOnly), next.Cert.NotAfter.Format(time.DateOnly), errdefs.ErrInvalidArgument)
	case next.Cert.Equal(present.Cert):
		return nil, nil, fmt.Errorf("CAConfig.SigningCACert: the cluster already uses this root: %w", errdefs.ErrInvalidArgument)
	}
	return next, tokenKey, nil
}

// BeginRoot returns a copy of cluster whose certificates come from next. It is
// pure, for plans.
func BeginRoot(cluster *state.Cluster, next *state.NextRoot) (*state.Cluster, error) {
	root, err := readRoot(next.Cert, next.Key, next.TokenKey)
	if err != nil {
		return nil, fmt.Errorf("next root of cluster %s: %w", cluster.ID, err)
	}
	out := *cluster
	out.NextRoot, out.RootRotationInProgress = next, true
	out.TLSInfo = tlsInfo(root)
	out.TLSInfo.TrustRoot = string(cluster.RootCert)
	return &out, nil
}

// ReplaceRoot brings the replacement of the root to its end, whenever there is
// one, until ctx ends. Only the leader runs it.
func (c *CA) ReplaceRoot(ctx context.Context) error {
	for {
		changed := c.store.Changed()
		if renewed(c.store.View()) {
			if err := c.store.Update(ctx, planRoot); err != nil {
				return fmt.Errorf("rotate the root certificate: %w", err)
			}
			c.log.Info("root certificate and join tokens rotated")
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// renewed reports whether a root waits to take over and every node has its
// certificate from it.
func renewed(v *state.View) bool {
	cluster := v.Cluster()
	if cluster == nil || cluster.NextRoot == nil {
		return false
	}
	for node := range v.Nodes() {
		if !bytes.Equal(node.Description.TLSInfo.CertIssuerPublicKey, cluster.TLSInfo.CertIssuerPublicKey) {
			return false
		}
	}
	return true
}

// planRoot puts the next root in the place of the present one, once it can be.
func planRoot(v *state.View) ([]state.Change, error) {
	if !renewed(v) {
		return nil, nil
	}
	next := *v.Cluster()
	root := next.NextRoot
	next.RootCert, next.RootKey, next.TokenKey, next.RootCross = root.Cert, root.Key, root.TokenKey, root.Cross
	next.NextRoot, next.RootRotationInProgress = nil, false
	next.TLSInfo.TrustRoot = string(root.Cert)
	present, err := presentRoot(&next)
	if err != nil {
		return nil, err
	}
	next.Spec.CAConfig.ExternalCAs = matching(next.Spec.CAConfig.ExternalCAs, present)
	out, err := RotateTokens(&next, pki.RoleWorker, pki.RoleManager)
	if err != nil {
		return nil, err
	}
	return []state.Change{state.Put(out)}, nil
}
