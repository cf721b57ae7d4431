//go:build docker

package volume

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"shoal/api/notify"
	"shoal/integration/harness"
	"shoal/internal/test/tiertest"
)

// unattended is a database under load with failover, off-site backups and two destinations.
type unattended struct {
	*database
	offsite *offsite
	webhook *harness.Webhook
	mail    *harness.MailServer
	// The last backup has the first backedUp acknowledged rows.
	backedUp int
}

// TestUnattended loses the database's host, and then all hosts.
func TestUnattended(t *testing.T) {
	t.Parallel()
	d := newDatabaseSite(t, 3, "failover.yaml", "backup.yaml")
	u := &unattended{
		database: d, offsite: newOffsite(t, d.Site, d.Host(1), "--state-schedule", "none"),
		webhook: d.StartWebhook(t), mail: d.StartMailServer(t),
	}
	delay := 20 * time.Second
	if tiertest.Full() {
		delay = notify.DefaultDelay
	}
	u.webhook.Add(t, d.Host(1), "--delay", delay.String())
	u.mail.Add(t, d.Host(1), "--delay", delay.String())
	d.start(t)
	_ = t.Run("Maintenance", u.maintain) && t.Run("Failover", u.failOver) && t.Run("Backup", u.backUp) &&
		t.Run("Notifications", u.checkMessages) && t.Run("Rebuild", u.rebuild)
}

// maintain must move a volume with failover off the host, and lose nothing.
func (u *unattended) maintain(t *testing.T) {
	awaitVerified(t, u.Host(1), dbVolume)
	source, target := u.hosts(t)
	harness.Shoal(t, u.Host(1), "node", "maintain", "--reboot-wait", "0", source.Name, "--", "test", "{node}", "=", source.Name)
	if v := u.volume(t); v.Node != target.Name || v.LastFailover != nil {
		t.Errorf("the volume was not moved: %+v", v)
	}
	u.checkComplete(t, "the maintenance")
}

func (u *unattended) failOver(t *testing.T) {
	kept := u.awaitFailoverReady(t)
	u.AwaitWrites(t)
	source, target := u.hosts(t)
	written, began := u.Acked(t), time.Now()
	harness.Must(t, source.PowerOff())
	harness.WaitFor(t, "the failover", func() (string, bool) {
		v := u.volume(t)
		return v.Message, v.Node == target.Name
	})
	promoted := time.Since(began)
	u.Eventually(t, `psql -d "$DB" -c 'insert into ledger values (gen_random_uuid())'`)
	r := u.volume(t).LastFailover
	t.Logf("promoted after %s, and served after %s; the copy was %s old", promoted, time.Since(began), began.Sub(r.LostFrom))
	if r.LostTo.Before(began) || r.LostTo.Sub(r.LostFrom) > 90*time.Second {
		t.Errorf("the power was cut at %s, and the volume %s", began, r)
	}
	u.checkRewound(t, kept, written)
}

func (u *unattended) backUp(t *testing.T) {
	u.AwaitWrites(t)
	u.backedUp = u.Acked(t)
	harness.Shoal(t, u.Host(1), "volume", "backup", dbVolume, "--repo", "offsite")
	u.Eventually(t, "touch /tmp/stop")
	harness.Shoal(t, u.Host(1), "backup", "--repo", "offsite")
}

func (u *unattended) checkMessages(t *testing.T) {
	harness.WaitFor(t, "the messages", func() (string, bool) { return "", len(u.webhook.Messages()) > 0 && len(u.mail.Messages(t)) > 0 })
	if tiertest.Full() {
		harness.Hold(t, notify.DefaultDelay+10*time.Second)
	}
	hooks, mails := u.webhook.Messages(), u.mail.Messages(t)
	t.Log(mails[0])
	harness.Contains(t, fmt.Sprint(hooks[0].Data.Problems), string(notify.NodeDown), string(notify.VolumeFailedOver))
	if len(hooks) != 1 || len(mails) != 1 {
		t.Errorf("want one message each, got %+v and %q", hooks, mails)
	}
}

func (u *unattended) rebuild(t *testing.T) {
	tiertest.FullOnly(t)
	h1, acked := u.Host(1), filepath.Join(t.TempDir(), "acked")
	harness.EngineDocker(t, h1, "cp", "clients:/tmp/acked", acked)
	destroyHosts(t, u.Hosts()...)
	u.prepareHosts(t)
	harness.EngineDocker(t, h1, "cp", acked, "clients:/tmp/acked")
	u.offsite.restoreCluster(t, u.Site, h1, u.Host(2), u.Host(3))
	t.Log(harness.Shoal(t, h1, "volume", "restore-lost"))
	if missing := u.inspect(t, u.backedUp); missing > 0 {
		t.Fatalf("%d of the %d rows of the last backup are missing", missing, u.backedUp)
	}
	awaitVerified(t, h1, dbVolume)
	u.offsite.damage(t, 100<<10)
	wantFailure(t, h1, "volume verify "+dbVolume, "is damaged")
	harness.AwaitOutput(t, h1, "notify ls --output json", "a backup has failed its verification for volume "+dbVolume)
}
