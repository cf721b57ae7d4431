package ca

import (
	"slices"
	"testing"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/internal/net/pki"
	"shoal/raftstore/state/statetest"
)

func TestOnlyManagersGetExtraNames(t *testing.T) {
	f := newFixture(t)
	manager := statetest.Node("m1")
	manager.Spec.Role = swarm.NodeRoleManager
	f.store.Put(manager, statetest.Node("w1"), statetest.Node("other"))
	_, csr, _ := pki.NewKeyAndCSR()
	for id, role := range map[string]pki.Role{"m1": pki.RoleManager, "w1": pki.RoleWorker} {
		peer := pki.Identity{NodeID: id, Role: role, ClusterID: f.cluster.ID}
		got, err := f.Renew(t.Context(), peer, csr, "cluster.example", "::1", "shoal-manager", "Other")
		if err != nil {
			t.Fatal(err)
		}
		cert, err := pki.ParseCert(got.Certificate)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{"cluster.example", "::1", "shoal-manager"} {
			if granted := cert.VerifyHostname(name) == nil; granted != (role == pki.RoleManager) {
				t.Errorf("%s: %s granted: %v", peer, name, granted)
			}
		}
		if cert.VerifyHostname("other") == nil || identityIn(t, got.Certificate) != peer {
			t.Errorf("%s got the identity of another node: %v", peer, cert.DNSNames)
		}
	}
	peer := pki.Identity{NodeID: "m1", Role: pki.RoleManager, ClusterID: f.cluster.ID}
	for _, names := range [][]string{{"*.example"}, {""}, {"a:2377"}, slices.Repeat([]string{"a"}, pki.MaxNames+1)} {
		if _, err := f.Renew(t.Context(), peer, csr, names...); !errdefs.IsInvalidArgument(err) {
			t.Errorf("%q: got %v", names, err)
		}
	}
}
