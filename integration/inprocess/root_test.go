package inprocess

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"
	"github.com/google/go-cmp/cmp"

	"shoal/integration/harness"
	"shoal/internal/net/pki"
)

// replaceRoot has the cluster take another root, as `docker swarm ca --rotate`
// does; own may be nil.
func replaceRoot(t *testing.T, via *machine, own *pki.Root) {
	t.Helper()
	s, err := via.api.SwarmInspect(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if own == nil {
		s.Spec.CAConfig.ForceRotate++
	} else {
		s.Spec.CAConfig.SigningCACert, s.Spec.CAConfig.SigningCAKey = string(own.CertPEM), string(own.KeyPEM)
	}
	if err := via.api.SwarmUpdate(t.Context(), s.Version, s.Spec, swarm.UpdateFlags{}); err != nil {
		t.Fatal(err)
	}
}

// rooted counts the nodes that have certificates as the cluster wants them, and
// those that trust its root, as Docker's client does.
func rooted(ctx context.Context, via *machine) (certs, roots int, busy bool, err error) {
	s, err := via.api.SwarmInspect(ctx)
	if err != nil {
		return 0, 0, false, err
	}
	nodes, err := via.api.NodeList(ctx, swarm.NodeListOptions{})
	if err != nil {
		return 0, 0, false, err
	}
	for _, n := range nodes {
		if slices.Equal(n.Description.TLSInfo.CertIssuerPublicKey, s.TLSInfo.CertIssuerPublicKey) {
			certs++
		}
		if n.Description.TLSInfo.TrustRoot == s.TLSInfo.TrustRoot {
			roots++
		}
	}
	return certs, roots, s.RootRotationInProgress, nil
}

func (c *cluster) awaitRoot(via *machine, certs int, done bool) {
	c.t.Helper()
	harness.WaitFor(c.t, "nodes to have certificates of the new root", func() (string, bool) {
		n, roots, busy, err := rooted(c.t.Context(), via)
		return fmt.Sprint(n, " certificates, ", roots, " roots, busy ", busy, ", err ", err), err == nil && n == certs && busy != done && (!done || roots == len(c.machines))
	})
}

func TestTheRootIsReplacedUnderARunningCluster(t *testing.T) {
	t.Parallel()
	c := form(t, 2, 2)
	manager, away := c.machines[0], c.machines[3]
	harness.Create(t, manager.api, harness.Spec("web", 8))
	tasks, containers := c.converged(manager, "web", 8), c.containers("web")
	sessions := func() (n int) {
		for _, m := range c.machines[:3] {
			n += strings.Count(m.log(1<<30), `msg="session opened"`)
		}
		return n
	}
	before, token := sessions(), manager.token(swarm.NodeRoleWorker)

	away.stop()
	replaceRoot(t, manager, nil)
	c.awaitRoot(manager, 3, false)
	if manager.token(swarm.NodeRoleWorker) != token {
		t.Error("the token changed although the old root is still trusted")
	}
	away.start()
	c.awaitRoot(manager, 4, true)
	// Who loses its leader, on a machine that is too busy, loses sessions, too.
	if after := sessions(); after != before && !strings.Contains(manager.log(1<<30), `msg="no leader"`) {
		t.Errorf("%d sessions were opened, %d before", after, before)
	}
	if manager.token(swarm.NodeRoleWorker) == token {
		t.Error("the token still names the old root")
	}
	// New connections of all kinds, after the old root has gone.
	for _, m := range c.machines {
		m.stop()
		m.start()
	}
	c.awaitNodes(manager, 2, 2)
	if diff := cmp.Diff(harness.TaskIDs(tasks), harness.TaskIDs(c.converged(manager, "web", 8))); diff != "" {
		t.Errorf("tasks (-before +after):\n%s", diff)
	}
	if diff := cmp.Diff(containers, c.containers("web")); diff != "" {
		t.Errorf("containers (-before +after):\n%s", diff)
	}
}

// dataKey is what seals the machine's files.
func (m *machine) dataKey() []byte {
	m.t.Helper()
	key, err := os.ReadFile(filepath.Join(m.dir, "state", "data.key"))
	if err != nil {
		m.t.Fatal(err)
	}
	return bytes.TrimPrefix(key, []byte("shoal-key/1\n"))
}

// age gives a stopped machine a certificate that expired so long ago, for the key
// that it has.
func (m *machine) age(root *pki.Root, since time.Duration) {
	m.t.Helper()
	dir := filepath.Join(m.dir, "state", "certificates")
	own, err := pki.LoadCredential(dir, m.dataKey())
	if err != nil {
		m.t.Fatal(err)
	}
	csr, err := own.CSR()
	if err != nil {
		m.t.Fatal(err)
	}
	life := 90 * 24 * time.Hour
	certPEM, err := root.Sign(csr, own.Identity(), life, time.Now().Add(-life-since))
	if err != nil {
		m.t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "node.crt"), certPEM, 0o600); err != nil {
		m.t.Fatal(err)
	}
}

func TestNodesThatWereOffForLongerThanCertificatesLastComeBack(t *testing.T) {
	t.Parallel()
	c := form(t, 3, 1)
	manager, worker := c.machines[0], c.machines[3]
	harness.Create(t, manager.api, harness.Spec("web", 4))
	tasks, containers := c.converged(manager, "web", 4), c.containers("web")
	root, err := pki.NewRoot(time.Now().Add(-3 * 365 * 24 * time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	replaceRoot(t, manager, root)
	c.awaitRoot(manager, 4, true)
	const day = 24 * time.Hour
	for _, off := range []struct {
		name     string
		machines []*machine
		since    time.Duration
	}{
		{"a worker, 40 days", []*machine{worker}, 40 * day},
		{"a manager, 100 days", c.machines[1:2], 100 * day},
		{"all, 400 days", c.machines, 400 * day},
	} {
		for _, m := range off.machines {
			m.stop()
			m.age(root, off.since)
		}
		for _, m := range off.machines {
			m.start()
		}
		for _, m := range off.machines {
			harness.WaitFor(t, m.name+" to have a new certificate: "+off.name, func() (string, bool) {
				own, err := pki.LoadCredential(filepath.Join(m.dir, "state", "certificates"), m.dataKey())
				return fmt.Sprint(err), err == nil && !own.Expired(time.Now())
			})
		}
		c.awaitNodes(manager, 3, 1)
	}
	if diff := cmp.Diff(harness.TaskIDs(tasks), harness.TaskIDs(c.converged(manager, "web", 4))); diff != "" {
		t.Errorf("tasks (-before +after):\n%s", diff)
	}
	if diff := cmp.Diff(containers, c.containers("web")); diff != "" {
		t.Errorf("containers (-before +after):\n%s", diff)
	}
}
