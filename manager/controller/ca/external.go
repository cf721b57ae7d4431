package ca

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"reflect"
	"slices"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/internal/net/pki"
	"shoal/raftstore/state"
)

// A cluster can have its certificates made by a CA outside. ExternalCAs of its
// spec lists where; each entry says with which root it signs. Those of the root
// that signs now are asked in turn, and the root key, if the managers have it, is
// not used. Entries for other roots lie still.

// checkExternal refuses what no CA could be asked by.
func checkExternal(cas []*swarm.ExternalCA) error {
	for i, ca := range cas {
		field := fmt.Sprintf("CAConfig.ExternalCAs[%d]", i)
		if ca == nil {
			return fmt.Errorf("%s: is null: %w", field, errdefs.ErrInvalidArgument)
		}
		if ca.Protocol != "" && ca.Protocol != swarm.ExternalCAProtocolCFSSL {
			return fmt.Errorf("%s.Protocol: %q, must be cfssl: %w", field, ca.Protocol, errdefs.ErrInvalidArgument)
		}
		if u, err := url.Parse(ca.URL); err != nil || u.Scheme != "https" || u.Host == "" || u.User != nil {
			return fmt.Errorf("%s.URL: expected a URL such as https://ca.example/api/v1/cfssl/sign, without a password: %w", field, errdefs.ErrInvalidArgument)
		}
		for option := range ca.Options {
			if option != "profile" && option != "label" {
				return fmt.Errorf("%s.Options: %q is unknown, allowed values are profile and label: %w", field, option, errdefs.ErrInvalidArgument)
			}
		}
		if ca.CACert != "" {
			if _, err := pki.ParseCert([]byte(ca.CACert)); err != nil {
				return fmt.Errorf("%s.CACert: %w", field, err)
			}
		}
	}
	return nil
}

// matching are the CAs outside that sign with a root.
func matching(cas []*swarm.ExternalCA, root *pki.Root) (found []*swarm.ExternalCA) {
	for _, ca := range cas {
		if cert, err := pki.ParseCert([]byte(ca.CACert)); err == nil && cert.Equal(root.Cert) {
			found = append(found, ca)
		}
	}
	return found
}

// issue has a certificate made that says who identity is, by the CAs outside
// that sign with the cluster's root, or else with its key.
func (show showCert) issue(ctx context.Context, cluster *state.Cluster, identity pki.Identity, csrPEM []byte, now time.Time, hosts ...string) ([]byte, error) {
	root, err := signer(cluster)
	if err != nil {
		return nil, err
	}
	cas := matching(cluster.Spec.CAConfig.ExternalCAs, root)
	if len(cas) == 0 && root.Foreign() {
		return nil, fmt.Errorf("no external CA is configured for root %q: %w", root.Cert.Subject.CommonName, errdefs.ErrFailedPrecondition)
	}
	if len(cas) == 0 {
		return root.Sign(csrPEM, identity, orDefault(cluster.Spec.CAConfig.NodeCertExpiry, pki.DefaultValidity), now, hosts...)
	}
	var failed []error
	for _, ca := range cas {
		certPEM, err := outside{ca, show}.sign(ctx, csrPEM, identity, hosts)
		if err == nil {
			if certPEM, err = root.Accept(certPEM, csrPEM, identity, now); err == nil {
				return certPEM, nil
			}
			err = fmt.Errorf("external CA %s: %w", ca.URL, err)
		}
		failed = append(failed, err)
	}
	return nil, errors.Join(failed...)
}

// try has a certificate made that nobody gets, to find out now rather than at
// the next renewal whether the CAs do.
func (show showCert) try(ctx context.Context, cluster *state.Cluster, now time.Time) error {
	_, csrPEM, err := pki.NewKeyAndCSR()
	if err != nil {
		return err
	}
	root, err := signer(cluster)
	if err != nil {
		return err
	}
	for _, ca := range matching(cluster.Spec.CAConfig.ExternalCAs, root) {
		alone := *cluster
		alone.Spec.CAConfig.ExternalCAs = []*swarm.ExternalCA{ca}
		if _, err := show.issue(ctx, &alone, pki.Identity{NodeID: "trial", Role: pki.RoleWorker, ClusterID: cluster.ID}, csrPEM, now); err != nil {
			return err
		}
	}
	return nil
}

// withRoot returns cas with the root certificate where none is given.
func withRoot(cas []*swarm.ExternalCA, certPEM []byte) []*swarm.ExternalCA {
	out := make([]*swarm.ExternalCA, len(cas))
	for i, ca := range cas {
		next := *ca
		next.CACert = orDefault(next.CACert, string(certPEM))
		out[i] = &next
	}
	return out
}

// foundRoot makes the root of a new cluster, or takes that of a CA outside, whose
// key the cluster will not have.
func foundRoot(ctx context.Context, cas []*swarm.ExternalCA, now time.Time) (root *pki.Root, tokenKey []byte, err error) {
	if len(cas) == 0 {
		root, err = pki.NewRoot(now)
		return root, nil, err
	}
	certPEM := []byte(cas[0].CACert)
	if len(certPEM) == 0 {
		if certPEM, err = (outside{ExternalCA: cas[0]}).root(ctx); err != nil {
			return nil, nil, err
		}
	}
	return foreignRoot(certPEM)
}

func foreignRoot(certPEM []byte) (root *pki.Root, tokenKey []byte, err error) {
	if tokenKey, _, err = pki.NewKeyAndCSR(); err != nil {
		return nil, nil, err
	}
	root, err = pki.ForeignRoot(certPEM, tokenKey)
	return root, tokenKey, err
}

// Reconfigure does what an update of the cluster's spec asks of its CA: another
// root, other CAs outside, which it tries. What it returns carries it out, and
// is pure; nil: all stays.
func (c *CA) Reconfigure(ctx context.Context, cluster *state.Cluster, config swarm.CAConfig) (func(*state.Cluster) (*state.Cluster, error), error) {
	old := cluster.Spec.CAConfig
	if len(config.ExternalCAs) == 0 {
		config.ExternalCAs = old.ExternalCAs // as other fields that are left out
	}
	rotate := config.SigningCACert != "" || config.SigningCAKey != "" || config.ForceRotate != old.ForceRotate
	same := reflect.DeepEqual(config.ExternalCAs, old.ExternalCAs)
	if !rotate && same {
		return nil, nil
	}
	if err := checkExternal(config.ExternalCAs); err != nil {
		return nil, err
	}
	now := time.Now()
	var next *state.NextRoot
	var err error
	if rotate {
		if next, err = c.show.newRoot(ctx, cluster, config, now); err != nil {
			return nil, err
		}
	}
	apply := func(cluster *state.Cluster) (*state.Cluster, error) {
		out := *cluster
		if next != nil {
			begun, err := BeginRoot(cluster, next)
			if err != nil {
				return nil, err
			}
			out = *begun
		}
		root, err := signer(&out)
		if err != nil {
			return nil, err
		}
		out.Spec.CAConfig.ExternalCAs = withRoot(config.ExternalCAs, root.CertPEM)
		if len(matching(out.Spec.CAConfig.ExternalCAs, root)) == 0 && (root.Foreign() || !same) {
			return nil, fmt.Errorf("CAConfig.ExternalCAs: no CA matches the cluster's root: omit CACert if one does, or switch roots with 'shoal ca rotate --ca-cert FILE --external-ca SPEC': %w", errdefs.ErrInvalidArgument)
		}
		return &out, nil
	}
	would, err := apply(cluster)
	if err != nil {
		return nil, err
	}
	return apply, c.show.try(ctx, would, now)
}

// newRoot makes the root that is to take the place of the cluster's, or reads the
// one that config brings, or asks a CA outside for its own.
func (show showCert) newRoot(ctx context.Context, cluster *state.Cluster, config swarm.CAConfig, now time.Time) (*state.NextRoot, error) {
	unnamed := slices.IndexFunc(config.ExternalCAs, func(ca *swarm.ExternalCA) bool { return ca.CACert == "" })
	if config.SigningCACert == "" && config.SigningCAKey == "" && unnamed >= 0 {
		certPEM, err := outside{config.ExternalCAs[unnamed], show}.root(ctx)
		if err != nil {
			return nil, err
		}
		config.SigningCACert = string(certPEM)
	}
	present, err := presentRoot(cluster)
	if err != nil {
		return nil, err
	}
	next, tokenKey, err := nextRoot(config, present, now)
	if err != nil {
		return nil, err
	}
	out := &state.NextRoot{Cert: next.CertPEM, Key: next.KeyPEM, TokenKey: tokenKey}
	if !present.Foreign() {
		out.Cross, err = present.CrossSign(next, now)
		return out, err
	}
	if next.Foreign() {
		return nil, fmt.Errorf("CAConfig.SigningCACert: cannot rotate directly between two external roots: run 'shoal ca rotate' first to switch to a built-in root: %w", errdefs.ErrFailedPrecondition)
	}
	out.Cross, err = show.cross(ctx, cluster, present, next)
	return out, err
}

// cross has the CA outside whose root is replaced certify the next one's key.
func (show showCert) cross(ctx context.Context, cluster *state.Cluster, present, next *pki.Root) ([]byte, error) {
	csrPEM, err := next.CrossCSR()
	if err != nil {
		return nil, err
	}
	err = fmt.Errorf("no external CA is configured to cross-sign the new root: %w", errdefs.ErrFailedPrecondition)
	for _, ca := range matching(cluster.Spec.CAConfig.ExternalCAs, present) {
		asked := outside{ca, show}
		var certPEM []byte
		if certPEM, err = asked.cross(ctx, csrPEM); err != nil {
			continue
		}
		if certPEM, err = present.AcceptCross(certPEM, next); err == nil {
			return certPEM, nil
		}
		err = fmt.Errorf("external CA %s, profile %s: %w", ca.URL, crossProfile, err)
	}
	return nil, err
}
