//go:build docker

package observer

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"shoal/api/volumespec"
	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/integration/lab/debian"
)

const (
	databaseImage = "lab/database:1"
	databasePort  = 30432
	dataClaim     = "shop_data-db"
	walClaim      = "shop_wal-db"
	dataVolume    = dataClaim + ".0"
)

// entryPoint does what that of the official image does: it starts as root, initializes an empty directory and changes its user.
const entryPoint = `#!/bin/sh -e
as_nobody="start-stop-daemon --start --chuid nobody --exec"
mkdir -p "$PGDATA" /wal/segments
chown nobody "$PGDATA" /wal/segments
chmod 700 "$PGDATA"
if [ ! -s "$PGDATA/PG_VERSION" ]; then
	$as_nobody /bin/initdb -- --no-sync -U postgres --waldir /wal/segments --wal-segsize 1
	echo 'host all all all trust' >>"$PGDATA/pg_hba.conf"
fi
exec $as_nobody /bin/postgres -- -h '*' -k /tmp -c max_wal_size=4MB -c min_wal_size=2MB
`

// databaseChart asks for no protection, like most charts.
const databaseChart = `
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, annotations: {shoal.public-ports: "5432"}}
spec:
  serviceName: db
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      nodeSelector: {database: "true"}
      containers:
        - name: db
          image: ` + databaseImage + `
          imagePullPolicy: Never
          env: [{name: REVISION, value: "{{ .Release.Revision }}"}]
          readinessProbe: {exec: {command: [pg_isready, -h, 127.0.0.1, -U, postgres]}, periodSeconds: 1, timeoutSeconds: 10}
          volumeMounts: [{name: data, mountPath: /var/lib/postgresql/data}, {name: wal, mountPath: /wal}]
  volumeClaimTemplates:
    - {metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 100Mi}}}}
    - {metadata: {name: wal}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 100Mi}}}}
---
apiVersion: v1
kind: Service
metadata: {name: db}
spec: {type: NodePort, selector: {app: db}, ports: [{port: 5432, nodePort: 30432}]}
`

// recycleWAL makes data and WAL of different instants useless together, as a busy database does.
const recycleWAL = `while :; do psql -qc 'select pg_switch_wal()' -c checkpoint >/dev/null 2>&1; sleep 0.5; done`

// database is PostgreSQL from a chart, on two volumes of h2 or h3. Its client and the commands run on h1.
type database struct {
	*harness.Site
	chart string
	rows  *rowWriter
}

func newDatabase(t *testing.T) *database {
	t.Helper()
	d := &database{Site: harness.FormSite(t, hostCount, hostCount, lab.HostConfig{Engine: "newest"}), chart: t.TempDir()}
	harness.Available(t, d.LoadDebianImages(t.Context(), debian.PostgreSQL()))
	for _, h := range d.Hosts()[1:] {
		harness.EngineDocker(t, h, "run", "--name", "image", "--network", "none", "lab/postgres:debian",
			"sh", "-c", `printf %s "$0" >/entrypoint; chmod +x /entrypoint`, entryPoint)
		harness.EngineDocker(t, h, "commit", "-c", `ENTRYPOINT ["/entrypoint"]`, "-c", "VOLUME /var/lib/postgresql/data",
			"-c", "ENV PGDATA=/var/lib/postgresql/data", "-c", "STOPSIGNAL SIGINT", "image", databaseImage)
		d.shoal(t, "node", "update", "--label-add", "database=true", h.Name)
	}
	harness.Must(t, os.Mkdir(filepath.Join(d.chart, "templates"), 0o755))
	harness.Must(t, os.WriteFile(filepath.Join(d.chart, "Chart.yaml"), []byte("{apiVersion: v2, name: shop, version: 1.0.0}"), 0o644))
	harness.Must(t, os.WriteFile(filepath.Join(d.chart, "templates", "db.yaml"), []byte(databaseChart), 0o644))
	d.shoal(t, "app", "install", "--resolve-image", "never", "shop", d.chart)
	d.rows = startRowWriter(t, d.Host(1), databasePort)
	d.startLoad(t)
	return d
}

func (d *database) shoal(t *testing.T, args ...string) string {
	t.Helper()
	return harness.Shoal(t, d.Host(1), args...)
}

// createRepository stores the backup repository "offsite".
func createRepository(t testing.TB, s *harness.Site) {
	t.Helper()
	url, _ := s.StartS3(t)
	dir := t.TempDir()
	for name, content := range map[string]string{"password": "for-tests\n", "keys": "AWS_ACCESS_KEY_ID=test-id\nAWS_SECRET_ACCESS_KEY=test-key\n"} {
		harness.Must(t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
		harness.Shoal(t, s.Host(1), "secret", "create", name, filepath.Join(dir, name))
	}
	harness.Shoal(t, s.Host(1), "volume", "repository", "create", "offsite", "--repo", "s3:"+url+"/backups",
		"--password-secret", "password", "--credentials-secret", "keys", "--state-schedule", "none")
}

func (d *database) startLoad(t *testing.T) {
	t.Helper()
	harness.EngineDocker(t, d.Host(1), "exec", "--detach", d.rows.container, "sh", "-c", recycleWAL)
	harness.Must(t, d.rows.check(t.Context()))
}

// awaitProtection waits until shoal says that the database has a backup and would fail over, and returns the data's host.
func (d *database) awaitProtection(t *testing.T) *lab.Host {
	t.Helper()
	api := harness.Client(t, d.Host(1))
	var volume volumespec.Volume
	harness.WaitFor(t, "backups and failover", func() (string, bool) {
		var err error
		volume, err = api.InspectVolume(t.Context(), dataVolume)
		isBackedUp := volume.Backups != nil && volume.Backups.Verified.ID != ""
		return fmt.Sprintf("%+v %+v %v", volume, volume.Backups, err), isBackedUp && volume.FailoverReady && volume.Operation == ""
	})
	return d.ByName(volume.Node)
}
