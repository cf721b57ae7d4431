//go:build docker

package observer

import (
	"fmt"
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

// setUpBackups is followed by no upload, so the backups must have every acknowledged one.
func (j *journey) setUpBackups(t *testing.T) {
	j.run(t, "AWS_ACCESS_KEY_ID=shop AWS_SECRET_ACCESS_KEY=sesame shoal backup setup "+j.s3URL+"/backups",
		j.databaseVolume(), "shop_uploads", "shoal-recovery.yaml")
}

// migrateAfterBackup releases code that the data in the backups is too old for.
func (j *journey) migrateAfterBackup(t *testing.T) {
	tiertest.FullOnly(t)
	j.version++
	const stateBackup = `shoal volume repository ls -o json | grep -m1 TakenAt`
	before := j.run(t, stateBackup)
	commit := j.repository.Push(t, "stock", fmt.Sprintf(`echo 'alter table products add stock integer;' >shop/migrations/003_stock.sql
		sed -i 's/^VERSION = .*/VERSION = "%d"/; s/select id, name/&, stock/' shop/web.py`, j.version))
	j.run(t, "until shoal git ls --format {{.Stack}}:{{.Commit}}:{{.Status}} | grep shop:"+commit+":deployed; do sleep 1; done")
	harness.WaitFor(t, "a backup of the state after the deploy", func() (string, bool) {
		after, _ := j.try(t, stateBackup)
		return after, after != before
	})
}

func (j *journey) loseAllHosts(t *testing.T) {
	harness.Must(t, bootServer(t.Context(), j.spare, j.laptop.PublicKey, j.spare.Addr))
	j.run(t, "! "+j.rebuildCommand(), "is still a manager of this cluster", "Nothing was changed")
	for _, h := range j.hosts {
		harness.Must(t, h.PowerOff())
	}
	j.shop.client.keptAlive.CloseIdleConnections()
	j.lost = j.hosts
	j.hosts = []*lab.Host{j.spare}
}

func (j *journey) rebuildCommand() string {
	return "shoal cluster create --from shoal-recovery.yaml root@" + j.spare.Name
}

// rebuild expects the application to serve when the command returns.
func (j *journey) rebuild(t *testing.T) {
	j.run(t, j.rebuildCommand(), "restored the state as of", "restored shop_uploads", `(context "h1")`,
		"Point these names to "+j.spare.Addr, shopDomain, "its services are running")
	harness.Must(t, serves(j.shop.visit(t.Context(), j.hosts), release{App: service{Version: j.version}}))
	harness.Must(t, j.shop.check(t.Context(), j.spare))
	j.run(t, "shoal node inspect "+j.spare.Name, `"shoal.ssh": "root@`+j.spare.Name)
	j.repository.Push(t, "rebuilt", "echo rebuilt >index.html")
	j.awaitPage(t, newsDomain, "rebuilt")
}

// returnOldHosts boots enough of them for a leader. They must neither add nor remove a backup.
func (j *journey) returnOldHosts(t *testing.T) {
	j.run(t, "shoal volume backup "+j.databaseVolume())
	before := j.run(t, "shoal volume backups -q "+j.databaseVolume())
	majority := j.lost[:len(j.lost)/2+1]
	for _, h := range majority {
		harness.Must(t, lab.System{Host: h}.BootAgain(t.Context(), sshPort))
	}
	const old = "shoal --host ssh://root@h1 "
	j.run(t, fmt.Sprintf("until %snode ls >nodes && grep -c Ready nodes | grep -x %d; do sleep 1; done", old, len(majority)))
	j.run(t, "! "+old+"backup", "a restored copy of this cluster")
	j.run(t, "until "+old+"problems | grep 'a restored copy of this cluster'; do sleep 1; done")
	// The new cluster's own schedule may have added one.
	after := j.run(t, "shoal volume backups "+j.databaseVolume(), strings.Fields(before)...)
	if strings.Contains(after, "another generation") {
		t.Error("the old hosts have written a backup")
	}
	harness.Must(t, j.shop.check(t.Context(), j.spare))
}
