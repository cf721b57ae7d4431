//go:build docker

package observer

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/integration/lab/debian"
	"shoal/internal/test/tiertest"
)

const powerStack = `
services:
  off:
    image: lab/postgres:debian
    command: [sh, -c, 'wget -O - %s/$$SHOAL_NODE']
    deploy: {replicas: 0}
`

const sharedStack = `
services:
  db:
    image: lab/postgres:debian
    user: nobody
    environment: {PGDATA: /data/pg}
    command:
      - sh
      - -ec
      - |
        if [ ! -d /data/pg ]; then
          initdb --no-sync -U postgres
          echo 'host all all all trust' >>/data/pg/pg_hba.conf
          sync -f /data
        fi
        exec postgres -h '*' -k /tmp
    stop_signal: SIGINT
    ports: ["0.0.0.0:%d:5432"]
    volumes: ["data:/data"]
    deploy: {placement: {constraints: [node.hostname != h1]}}
volumes:
  data:
    x-claim: {class: %s, access: single-writer, owner: "65534", failover: {after: 15s}}
`

// fencedSite is a single PostgreSQL on shared storage or a CSI disk, on h2 or h3. Its client and the commands run on h1.
type fencedSite struct {
	*harness.Site
	rows *rowWriter
	// refusals is how many more requests the power switch fails.
	refusals atomic.Int32
	// early is set if a task runs elsewhere before the switch has powered its host off.
	early atomic.Bool
}

func TestFencedDatabaseLosesNoCommit(t *testing.T) {
	t.Parallel()
	s := &fencedSite{Site: harness.FormSite(t, hostCount, hostCount, lab.HostConfig{Engine: "newest"})}
	harness.Available(t, s.LoadDebianImages(t.Context(), debian.PostgreSQL()))
	if t.Run("Detach", s.fenceByDetaching) { // a failure may leave a host down
		t.Run("PowerSwitch", s.fenceByPowerSwitch)
	}
}

// startDatabase deploys the database on a volume of a class, and starts its client.
func (s *fencedSite) startDatabase(t *testing.T, stack, class string, port int) {
	t.Helper()
	s.Deploy(t, stack, fmt.Sprintf(sharedStack, port, class))
	s.rows = startRowWriter(t, s.Host(1), port)
}

func (s *fencedSite) powerSwitch(t *testing.T) http.HandlerFunc {
	t.Helper()
	return func(w http.ResponseWriter, r *http.Request) {
		h := s.ByName(strings.TrimPrefix(r.URL.Path, "/"))
		if ids, _ := s.Running(t, "shop_db", harness.Others(s.Hosts(), h)...); len(ids) > 0 { // the test finds a host that fails
			s.early.Store(true)
		}
		if s.refusals.Add(-1) >= 0 || h == nil || h.PowerOff() != nil {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}
}

// awaitFailover returns the database's host once shoal says that it would fail over.
func (s *fencedSite) awaitFailover(t *testing.T, name string) (h *lab.Host) {
	t.Helper()
	api := harness.Client(t, s.Host(1))
	harness.WaitFor(t, "automatic failover", func() (string, bool) {
		volume, err := api.InspectVolume(t.Context(), name)
		h = s.ByName(volume.Node)
		return fmt.Sprintf("%+v %v", volume, err), volume.FailoverReady
	})
	return h
}

func (s *fencedSite) fenceByPowerSwitch(t *testing.T) {
	share := filepath.Join(s.Dir(), "share")
	harness.Must(t, os.Mkdir(share, 0o755))
	s.Deploy(t, "power", fmt.Sprintf(powerStack, s.Serve(t, s.powerSwitch(t))))
	harness.Shoal(t, s.Host(1), "volume", "class", "create", "--driver", "shared", "--path", share, "--fence", "run:power_off", "nas")
	s.startDatabase(t, "shop", "nas", databasePort)
	type fault struct {
		name     string
		begin    func(*lab.Host) error
		refusals int32
	}
	faults := []fault{{"freeze", (*lab.Host).Freeze, 1}}
	if tiertest.Full() {
		faults = append(faults, fault{"partition", (*lab.Host).Cut, 0}, fault{"power cut", (*lab.Host).PowerOff, 0})
	}
	for _, f := range faults {
		harness.Must(t, s.rows.check(t.Context()))
		h := s.awaitFailover(t, "shop_data")
		s.refusals.Store(f.refusals)
		harness.Must(t, f.begin(h))
		other := harness.Others(s.Hosts()[1:], h)[0]
		s.ContainerOf(t, other, "shop_db")
		if h.On() || s.early.Load() {
			t.Fatalf("after the %s, the database has started on %s before %s was off", f.name, other.Name, h.Name)
		}
		if err := s.rows.check(t.Context()); err != nil {
			t.Fatalf("after the %s: %v", f.name, err)
		}
		harness.Contains(t, harness.Shoal(t, s.Host(1), "volume", "inspect", "shop_data"), `"Fence": "run:power_off"`)
		harness.Must(t, h.Heal())
		harness.Boot(t, h)
		s.AwaitReady(t, s.Host(1), hostCount)
	}
}
