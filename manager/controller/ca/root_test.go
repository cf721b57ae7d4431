package ca

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/internal/net/pki"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// beginRoot has the cluster replace its root.
func (f *fixture) beginRoot(t *testing.T, config swarm.CAConfig) *state.Cluster {
	t.Helper()
	next, err := f.show.newRoot(t.Context(), f.store.View().Cluster(), config, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	cluster, err := BeginRoot(f.store.View().Cluster(), next)
	if err != nil {
		t.Fatal(err)
	}
	f.store.Put(cluster)
	return cluster
}

// renewAll is what the nodes do and say when they are told of a new issuer.
func (f *fixture) renewAll() {
	info := f.store.View().Cluster().TLSInfo
	for node := range f.store.View().Nodes() {
		next := *node
		next.Description.TLSInfo = info
		f.store.Put(&next)
	}
}

func TestTheRootIsReplacedOnceEveryNodeHasACertificateOfTheNext(t *testing.T) {
	f := newFixture(t)
	old, tokens := f.store.View().Cluster(), f.tokens(t)
	away := statetest.Node("away", statetest.Down, func(n *state.Node) { n.Description.TLSInfo = old.TLSInfo })
	f.store.Put(away)
	begun := f.beginRoot(t, swarm.CAConfig{})
	if !begun.RootRotationInProgress || begun.TLSInfo.TrustRoot != string(old.RootCert) || bytes.Equal(begun.TLSInfo.CertIssuerPublicKey, old.TLSInfo.CertIssuerPublicKey) {
		t.Errorf("info %+v", begun.ClusterInfo)
	}
	if f.tokens(t) != tokens {
		t.Error("the tokens changed before the root did")
	}
	if changes, err := planRoot(f.store.View()); changes != nil || err != nil {
		t.Fatalf("replaced before anybody renewed: %v, %v", changes, err)
	}
	f.renewAll()
	f.store.Put(away) // it has not renewed
	if changes, _ := planRoot(f.store.View()); changes != nil {
		t.Fatal("replaced although a node is away")
	}
	f.renewAll()
	changes, err := planRoot(f.store.View())
	if err != nil {
		t.Fatal(err)
	}
	f.store.Apply(changes...)
	done := f.store.View().Cluster()
	if done.RootRotationInProgress || done.NextRoot != nil || bytes.Equal(done.RootCert, old.RootCert) || done.TLSInfo.TrustRoot != string(done.RootCert) {
		t.Errorf("info %+v", done.ClusterInfo)
	}
	now := f.tokens(t)
	if now.Worker == tokens.Worker || now.Manager == tokens.Manager {
		t.Error("the join tokens still name the old root")
	}
	if role, err := roleOf(done, now.Manager, time.Now()); role != pki.RoleManager || err != nil {
		t.Errorf("the new token is refused: %v", err)
	}
	if again, err := planRoot(f.store.View()); again != nil || err != nil {
		t.Errorf("planned again: %v, %v", again, err)
	}
}

func TestCertificatesOfTheNextRootHoldUnderThePresentOne(t *testing.T) {
	f := newFixture(t)
	old := f.store.View().Cluster()
	f.beginRoot(t, swarm.CAConfig{})
	f.beginRoot(t, swarm.CAConfig{}) // whoever asks again gets another: the newest counts
	_, csr, err := pki.NewKeyAndCSR()
	if err != nil {
		t.Fatal(err)
	}
	peer := pki.Identity{NodeID: f.manager.ID, Role: pki.RoleManager, ClusterID: old.ID}
	response, err := f.Renew(t.Context(), peer, csr)
	if err != nil {
		t.Fatal(err)
	}
	if _, got, err := pki.ReadEarlier(response.Certificate, old.RootCert); got != peer || err != nil {
		t.Errorf("%v, err %v", got, err)
	}
	if _, _, err := pki.ReadEarlier(response.Certificate, f.store.View().Cluster().NextRoot.Cert); err != nil {
		t.Errorf("under the next root: %v", err)
	}
}

func TestARootOfOnesOwn(t *testing.T) {
	f := newFixture(t)
	own, err := pki.NewRoot(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	short, err := pki.NewRoot(time.Now().Add(-19*365*24*time.Hour - 24*time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	config := func(cert, key []byte) swarm.CAConfig {
		return swarm.CAConfig{SigningCACert: string(cert), SigningCAKey: string(key)}
	}
	for name, c := range map[string]swarm.CAConfig{
		"no key": config(own.CertPEM, nil), "no certificate": config(nil, own.KeyPEM), "another key": config(own.CertPEM, short.KeyPEM),
		"under a year": config(short.CertPEM, short.KeyPEM), "the present one": config(f.cluster.RootCert, f.cluster.RootKey), "nonsense": config([]byte("x"), []byte("y")),
	} {
		if _, err := f.show.newRoot(t.Context(), f.cluster, c, time.Now()); !errdefs.IsInvalidArgument(err) || !bytes.Contains([]byte(err.Error()), []byte("CAConfig.Signing")) {
			t.Errorf("%s: err %v", name, err)
		}
	}
	f.beginRoot(t, config(own.CertPEM, own.KeyPEM))
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- f.ReplaceRoot(ctx) }()
	f.renewAll()
	for changed := f.store.Changed(); f.store.View().Cluster().NextRoot != nil; changed = f.store.Changed() {
		<-changed
	}
	cancel()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
	if got := f.store.View().Cluster().RootCert; !bytes.Equal(got, own.CertPEM) {
		t.Errorf("root is %s", got)
	}
}

func TestExpiredCertificatesAreRenewedForTheirNodeOnly(t *testing.T) {
	f := newFixture(t)
	root, err := pki.ParseRoot(f.cluster.RootCert, f.cluster.RootKey)
	if err != nil {
		t.Fatal(err)
	}
	expired := func(id string, role pki.Role) (*pki.Credential, pki.RenewRequest) {
		t.Helper()
		keyPEM, csr, err := pki.NewKeyAndCSR()
		if err != nil {
			t.Fatal(err)
		}
		certPEM, err := root.Sign(csr, pki.Identity{NodeID: id, Role: role, ClusterID: f.cluster.ID}, time.Hour, time.Now().Add(-400*24*time.Hour))
		if err != nil {
			t.Fatal(err)
		}
		own, err := pki.NewCredential("", nil, keyPEM, certPEM, root.CertPEM)
		if err != nil {
			t.Fatal(err)
		}
		return own, pki.RenewRequest{CSR: csr, Certificate: certPEM}
	}
	own, good := expired(f.manager.ID, pki.RoleManager)
	response, err := f.RenewLate(t.Context(), good)
	if err != nil {
		t.Fatal(err)
	}
	key, err := own.KeyPEM()
	if err != nil {
		t.Fatal(err)
	}
	if err := own.Replace(key, response.Certificate); err != nil || own.Expired(time.Now()) {
		t.Errorf("after renewal: %v, expires %s", err, own.Leaf().NotAfter)
	}
	_, stranger := expired(f.manager.ID, pki.RoleManager)
	_, removed := expired("gone", pki.RoleWorker)
	_, client := expired("alice", pki.RoleClient)
	foreign := good
	foreign.Certificate = newFixture(t).cluster.RootCert
	for name, r := range map[string]pki.RenewRequest{
		"the key of another": {CSR: stranger.CSR, Certificate: good.Certificate}, "a removed node": removed, "a client": client, "another cluster": foreign,
	} {
		if _, err := f.RenewLate(t.Context(), r); !errdefs.IsPermissionDenied(err) {
			t.Errorf("%s: err %v", name, err)
		}
	}
}
