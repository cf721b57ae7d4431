//go:build docker

package volume

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"shoal/api/volumespec"
	"shoal/integration/harness"
)

// TestDatabaseSurvivesCombinedOperations keeps every acknowledged row of one database
// through each operation on its data, also where two features meet.
func TestDatabaseSurvivesCombinedOperations(t *testing.T) {
	t.Parallel()
	d := newDatabase(t, 1)
	_ = t.Run("Move", d.updateAndMove) && // each step continues from the one before
		t.Run("Prune", d.pruneWhileStopped) &&
		t.Run("Snapshot", d.restoreSnapshot) &&
		t.Run("Rename", d.rename) &&
		t.Run("StandbyAndClusterRestore", d.restoreAfterPromotion) &&
		t.Run("NodeRemoval", d.removeNode)
}

func (d *database) updateAndMove(t *testing.T) {
	d.deploy(t, "VERSION=2", "ORDER=start-first")
	d.drainWithData(t)
	d.checkComplete(t, "a start-first update and a drain with data")
}

func (d *database) pruneWhileStopped(t *testing.T) {
	source, _ := d.hosts(t)
	harness.Shoal(t, d.Host(1), "service", "scale", dbService+"=0")
	d.AwaitEmpty(t, dbService)
	prune(t, source)
	harness.Shoal(t, d.Host(1), "service", "scale", dbService+"=1")
	d.checkComplete(t, "a prune at 0 replicas")
}

// rename prunes a server that keeps serving its open connections after SIGTERM.
func (d *database) rename(t *testing.T) {
	d.deploy(t, "SIGNAL=SIGTERM")
	d.AwaitWrites(t)
	d.files = []string{"renamed.yaml"}
	d.deploy(t)
	d.checkComplete(t, "a rename")
}

func (d *database) restoreAfterPromotion(t *testing.T) {
	h1 := d.Host(1)
	old, promoted := d.hosts(t)
	kept := d.Acked(t)
	standby := &volumespec.Standby{Every: harness.LongInterval()}
	harness.Must(t, d.api.CreateClaim(t.Context(), volumespec.Claim{Name: dbVolume, Standby: standby}))
	harness.WaitFor(t, "the standby copy", func() (string, bool) {
		v := d.volume(t)
		return fmt.Sprintf("%+v", v), v.StandbyNode == promoted.Name
	})
	backup, key := filepath.Join(t.TempDir(), "cluster.backup"), filepath.Join(t.TempDir(), "key")
	harness.Must(t, os.WriteFile(key, []byte(harness.Shoal(t, h1, "backup", "--show-key")), 0o600))
	harness.Shoal(t, h1, "backup", backup)

	d.AwaitWrites(t)
	written := d.Acked(t)
	harness.Must(t, old.PowerOff())
	d.AwaitDown(t, h1, old)
	harness.Shoal(t, h1, "volume", "promote", dbVolume)
	d.checkRewound(t, kept, written)
	d.AwaitWrites(t)
	harness.Shoal(t, h1, "volume", "snapshot", "create", dbVolume, "after-promotion")

	harness.Shoal(t, h1, "restore", "--key-file", key, backup)
	harness.Boot(t, old)
	choice := "volume rebind " + dbVolume + "@" + promoted.Name + " --keep"
	harness.WaitFor(t, "the task to wait for a choice", func() (string, bool) {
		why, err := h1.Shoal(t.Context(), "why", "pg_store")
		volumes, _ := h1.Shoal(t.Context(), "volume", "ls") // only for the report of a failure
		return fmt.Sprint(why, err, volumes), strings.Count(why, "last written at") == 2 && strings.Contains(why, choice)
	})
	follow := func(heading string, names *strings.Replacer) {
		for _, command := range harness.Runbook(t, heading) {
			t.Log(harness.Shoal(t, h1, strings.Fields(names.Replace(command))[1:]...))
		}
	}
	follow("Volumes after a restore", strings.NewReplacer("shop_db", "pg_store", "shop_data@h3", dbVolume+"@"+promoted.Name))
	d.checkComplete(t, "a restore after a promotion")
	if trash := harness.Shoal(t, h1, "volume", "ls", "--trash"); !strings.Contains(trash, old.Name) {
		t.Errorf("the trash lacks the copy on %s:\n%s", old.Name, trash)
	}
}

// removeNode follows docs/administration.md.
func (d *database) removeNode(t *testing.T) {
	h1 := d.Host(1)
	source, _ := d.hosts(t)
	harness.Shoal(t, h1, "volume", "snapshot", "create", dbVolume, "left-behind")
	withWarnings := func(command string) {
		out, err := h1.Run(t.Context(), "sh", "-c", harness.ShoalBin(t)+" "+command+" "+source.Name+" 2>&1")
		if err != nil || !strings.Contains(out, "snapshot left-behind of volume "+dbVolume) {
			t.Fatalf("%s does not list the snapshot: %v\n%s", command, err, out)
		}
	}
	withWarnings("node drain --with-data")
	harness.Shoal(t, source, "leave")
	d.AwaitDown(t, h1, source)
	withWarnings("node rm")
	d.checkComplete(t, "the removal of its node")
}
