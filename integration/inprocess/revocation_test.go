package inprocess

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/core/backupkey"
	"shoal/integration/harness"
	"shoal/internal/net/pki"
	"shoal/raftstore"
)

// unlistedCertificate signs a certificate as 1.1.0 did, with the root in a backup. It returns the flags that use it.
func unlistedCertificate(t *testing.T, file, keyFile, name string) (flags string) {
	t.Helper()
	text, err := os.ReadFile(keyFile)
	harness.Must(t, err)
	key, err := backupkey.Parse(strings.TrimSpace(string(text)))
	harness.Must(t, err)
	data, err := os.ReadFile(file)
	harness.Must(t, err)
	_, v, err := raftstore.OpenBackup(bytes.NewReader(data), key)
	harness.Must(t, err)
	root, err := pki.ParseRoot(v.Cluster().RootCert, v.Cluster().RootKey)
	harness.Must(t, err)
	keyPEM, csr, err := pki.NewKeyAndCSR()
	harness.Must(t, err)
	cert, err := root.Sign(csr, pki.Identity{NodeID: name, Role: pki.RoleClient, ClusterID: v.Cluster().ID}, time.Hour, time.Now())
	harness.Must(t, err)
	dir := t.TempDir()
	for name, content := range map[string][]byte{"ca.pem": v.Cluster().RootCert, "cert.pem": cert, "key.pem": keyPEM} {
		harness.Must(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	return fmt.Sprintf("--tlscacert %[1]s/ca.pem --tlscert %[1]s/cert.pem --tlskey %[1]s/key.pem ", dir)
}

func TestAnOldCertificateIsListedAndRevoked(t *testing.T) {
	t.Parallel()
	c := form(t, 2, 1)
	admin := c.machines[0].admin(t)
	onLeader := c.machines[0].remoteUser(t)
	onFollower := c.machines[1].remoteUser(t)
	file, keyFile := c.backup(c.machines[0])
	laptop := unlistedCertificate(t, file, keyFile, "alice")
	desktop := unlistedCertificate(t, file, keyFile, "alice")

	onFollower.must(laptop + "node ls")
	admin.await("token ls --format {{.Name}}:{{.Type}}:{{.Role}}", "alice:certificate:admin")
	onLeader.must(desktop+"whoami", "alice-")
	admin.must("token rm alice")
	for _, u := range []user{onLeader, onFollower} {
		u.refused(laptop+"node ls", "revoked")
		u.must(desktop + "node ls")
	}
	c.machines[2].remoteUser(t).refused(laptop+"status", "Only managers accept")
	admin.must("token rm --force --owner alice")
	onLeader.refused(desktop+"node ls", "revoked")
}

func TestARestoreInPlaceKeepsRevocations(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 2)
	m, joiner := c.machines[0], c.machines[1]
	m.init()
	s := loginSiteOf(t, m, m)
	_, login := s.create("company", "--client-id shoal")
	s.admin.must("provider allow --claim groups=ops --role admin company")
	s.admin.must("provider allow --claim groups=staff --role viewer company")
	leaver := s.tokenOf(s.admin, "--role admin leaver")
	pipeline := s.tokenOf(s.admin, "--role deployer ci")
	leaked := m.token(swarm.NodeRoleWorker)
	file, keyFile := c.backup(m)
	certificate := unlistedCertificate(t, file, keyFile, "alice")
	m.remoteUser(t).must(certificate + "node ls")
	s.admin.must("token rm leaver alice")
	s.admin.must("provider disallow company 1")
	s.admin.must("join-token --rotate worker")
	rotated := m.token(swarm.NodeRoleWorker)
	newer := s.tokenOf(s.admin, "--role viewer newer")

	restore := "restore --key-file " + keyFile + " " + file
	s.admin.must(restore, "has kept")
	leaver.refused("token confirm -f", "revoked")
	m.remoteUser(t).refused(certificate+"node ls", "revoked")
	s.holderOf(s.IDToken("shoal", time.Minute, `"sub":"1","groups":["ops"]`)).refused(login, "no rule")
	if joiner.tryJoin(m, leaked) == nil {
		t.Fatal("a join token that was rotated works again")
	}
	s.person(login, "dev@example.com", `"staff"`).must("stack ls")
	pipeline.must("stack ls")
	newer.must("stack ls")
	if m.token(swarm.NodeRoleWorker) != rotated {
		t.Error("the restore has changed the join token")
	}

	s.admin.must("ca rotate")
	root := s.admin.must("ca show")
	s.admin.must(restore)
	s.admin.must("ca show", root)
	joiner.join(m, swarm.NodeRoleWorker)
}

func TestARestoreOnANewHostSuspendsAccess(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	lost, fresh, joiner := c.machines[0], c.machines[1], c.machines[2]
	lost.init()
	s := loginSiteOf(t, lost, fresh)
	_, login := s.create("company", "--client-id shoal")
	s.admin.must("provider allow --claim groups=staff --role viewer company")
	leaver := s.tokenOf(s.admin, "--role admin leaver")
	pipeline := s.tokenOf(s.admin, "--role deployer ci")
	file, keyFile := c.backup(lost)
	certificate := unlistedCertificate(t, file, keyFile, "alice")
	joinTokens := []string{lost.token(swarm.NodeRoleManager)}
	lost.admin(t).must("join-token --rotate manager")
	joinTokens = append(joinTokens, lost.token(swarm.NodeRoleManager))
	lost.stop()

	admin := fresh.admin(t)
	for range 2 { // the second restore is in place, and confirms nothing
		admin.must("restore --key-file "+keyFile+" "+file, "are suspended", "shoal token confirm")
		admin.must("token ls", "(suspended)", "shoal token confirm")
		leaver.refused("token confirm -f", "suspended")
		pipeline.refused("stack ls", "suspended", "shoal token confirm")
		fresh.remoteUser(t).refused(certificate+"node ls", "suspended")
		file, keyFile = c.backup(fresh)
	}
	s.holderOf(s.IDToken("shoal", time.Minute, `"sub":"1","groups":["staff"]`)).refused(login, "suspended")
	for _, token := range joinTokens {
		if joiner.tryJoin(fresh, token) == nil {
			t.Fatal("a join token of the lost cluster works")
		}
	}
	s.tokenOf(admin, "--role viewer newer").must("stack ls")

	harness.Contains(t, fresh.follow("Access after a restore", "y\n", "NAME", "leaver"), "alice", "Confirmed")
	leaver.refused("node ls", "revoked")
	pipeline.must("stack ls")
	if list := admin.must("token ls"); strings.Contains(list, "suspended") {
		t.Errorf("confirmed credentials are listed as suspended:\n%s", list)
	}
	fresh.remoteUser(t).must(certificate + "node ls")
	s.person(login, "dev@example.com", `"staff"`).must("stack ls")
	joiner.join(fresh, swarm.NodeRoleWorker)
}
