package inprocess

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/client"
	"shoal/api/volumespec"
	"shoal/integration/harness"
	"shoal/internal/test/tiertest"
	"shoal/worker/engine"
	"shoal/worker/engine/enginetest"
	"shoal/worker/volume"
)

// storageEngine has no volumes, but gives its node a volume agent.
type storageEngine struct {
	*enginetest.Fake
	noVolumeChanges
	root string
}

type noVolumeChanges struct{ volume.Host }

var _ volume.Host = storageEngine{}

func (e storageEngine) Root() string                             { return e.root }
func (e storageEngine) DataRoot(context.Context) (string, error) { return e.root, nil }

func (storageEngine) Volumes(context.Context) ([]engine.Volume, bool, error) { return nil, true, nil }

func (storageEngine) VolumeUsers(context.Context, string) ([]engine.VolumeUser, error) {
	return nil, nil
}

// newClusterWithRestic is newCluster for a slow test: each run of restic derives its key for half a second.
func newClusterWithRestic(t *testing.T, n int) *cluster {
	t.Helper()
	if _, err := exec.LookPath("restic"); err != nil {
		tiertest.Unavailable(t, err)
	}
	c := newCluster(t, n)
	for _, m := range c.machines {
		harness.Must(t, os.Mkdir(filepath.Join(m.dir, "volumes"), 0o700))
		m.hasStorage = true
		m.restart(0)
	}
	return c
}

// withRepository makes m a cluster that has backed up its state, and returns the command that rebuilds it.
func (c *cluster) withRepository(t *testing.T, m *machine) (rebuild string) {
	t.Helper()
	m.init()
	_, key := c.backup(m)
	password, url := filepath.Join(c.dir, "password"), filepath.Join(c.dir, "repository")
	harness.Must(t, os.WriteFile(password, []byte("hunter2"), 0o600))
	admin := m.admin(t)
	admin.must("secret create password " + password)
	shoal, err := client.New(client.Config{Host: "unix://" + m.socket()})
	harness.Must(t, err)
	defer shoal.Close()
	harness.WaitFor(t, "a node with restic", func() (string, bool) {
		err := shoal.CreateRepository(t.Context(), volumespec.StoredRepository{Name: "offsite", URL: url, PasswordSecret: "password", AllowLocal: true})
		return fmt.Sprint(err), err == nil
	})
	admin.must("config create first " + password)
	admin.must("backup --repo offsite")
	return "restore --repo " + url + " --password-file " + password + " --key-file " + key
}

// rebuildOn also removes the old node, so that the new cluster does not call it back.
func rebuildOn(t *testing.T, m *machine, rebuild string) {
	t.Helper()
	admin := m.admin(t)
	admin.must(rebuild)
	nodes, err := m.api.NodeList(t.Context(), swarm.NodeListOptions{})
	harness.Must(t, err)
	for _, n := range nodes {
		if n.ID != m.id() {
			admin.must("node rm --force " + n.ID)
		}
	}
	admin.must("volume restore-lost")
}

func TestARebuildStopsTheBackupsOfTheOldCluster(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	c := newClusterWithRestic(t, 3)
	old, second, third := c.machines[0], c.machines[1], c.machines[2]
	rebuild := c.withRepository(t, old)
	second.admin(t).refused(rebuild, "the old cluster still runs: its manager h1 responds")
	old.admin(t).must("backup --repo offsite")

	old.stop()
	second.admin(t).must(rebuild)
	rebuildOn(t, second, rebuild) // a repeat
	second.admin(t).must("config rm first")
	second.admin(t).must("backup --repo offsite")

	old.start()
	old.admin(t).awaitText("problems", "shoal volume repository take-over offsite")
	old.admin(t).refused("backup --repo offsite", "no longer writes to the repository")
	old.admin(t).must("volume repository take-over offsite")
	second.admin(t).refused("backup --repo offsite", "no longer writes to the repository")
	old.admin(t).must("volume backups --repo offsite", "of another generation")

	// The new host has the address of the old one. The state of the second is newer, but was given up.
	old.stop()
	second.stop()
	third.stop()
	third.addr = old.addr
	third.start()
	third.admin(t).must(rebuild)
	third.admin(t).must("config inspect first")
}

func TestAClusterThatIsNotFinalizedIsRebuilt(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	c := newClusterWithRestic(t, 2)
	old, fresh := c.machines[0], c.machines[1]
	old.restart(api.FeatureLevel - 1)
	rebuild := c.withRepository(t, old)
	old.stop()
	rebuildOn(t, fresh, rebuild)
	fresh.admin(t).must("backup --repo offsite")
	old.start()
	old.admin(t).awaitText("backup --repo offsite", "no longer writes to the repository")
	old.admin(t).refused("volume repository take-over offsite", "shoal cluster finalize")
}
