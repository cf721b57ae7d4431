//go:build docker

package observer

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"shoal/integration/guide"
	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/integration/lab/debian"
	"shoal/internal/test/tiertest"
)

// TestClones has the cases that the journey leaves out. Each removes its stacks.
func TestClones(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := harness.FormSite(t, hostCount, hostCount, lab.HostConfig{Engine: "newest"})
	guide.StandIn(t, s, "postgres:17", debian.PostgreSQL())
	guide.StandIn(t, s, "python:3.13-slim", debian.Flask())
	s.Alone(t, "Confinement", checkConfinement)
	s.Alone(t, "OneInstant", checkOneInstant)
	s.Alone(t, "Backups", checkClonesOfBackups)
	s.Alone(t, "Releases", checkReleases)
	s.Alone(t, "Git", checkRehearsedCommits)
	s.Alone(t, "Faults", checkRehearsalFaults)
}

// newProject returns a user whose directory has a compose file, and testdata/neighbor.py.
func newProject(t *testing.T, h *lab.Host, services string) harness.User {
	t.Helper()
	const head = `x-neighbor: &neighbor
  image: python:3.13-slim
  init: true
  entrypoint: [python, /neighbor.py]
  configs: [{source: program, target: /neighbor.py}]
configs: {program: {file: neighbor.py}}
`
	u := harness.User{Host: h, Dir: t.TempDir()}
	program, err := os.ReadFile("testdata/neighbor.py")
	harness.Must(t, err)
	harness.Must(t, os.WriteFile(filepath.Join(u.Dir, "neighbor.py"), program, 0o644))
	harness.Must(t, os.WriteFile(filepath.Join(u.Dir, "compose.yaml"), []byte(head+services), 0o644))
	return u
}

// The workers differ in what gives them a way out: nothing, a route and a published port.
const confinedServices = `services:
  worker1: {<<: *neighbor, command: [serve], deploy: {placement: {constraints: [node.hostname==h1]}}}
  worker2: {<<: *neighbor, command: [serve], deploy: {placement: {constraints: [node.hostname==h2]}}, x-route: "mill.test:8000,tls=off"}
  worker3: {<<: *neighbor, command: [serve], deploy: {placement: {constraints: [node.hostname==h3]}}, ports: ["18000:8000"]}
  db:
    image: postgres:17
    environment: {POSTGRES_PASSWORD: "${PASSWORD}"}
    ports: ["0.0.0.0:15999:5432"]
`

func checkConfinement(t *testing.T, s *harness.Site) {
	u := newProject(t, s.Host(1), confinedServices)
	u.Expect(t, "PASSWORD=secret shoal deploy -q mill", 0)
	webhook := strings.TrimPrefix(s.Serve(t, http.NotFoundHandler()), "http://")
	_, mail, _ := strings.Cut(s.StartMailServer(t).URL, "://")
	outside := []string{webhook, mail, harness.At(s.VIP(t, "mill_db", "mill_default"), 5432)}
	for _, h := range s.Hosts() {
		outside = append(outside, harness.At(h.Addr, 15999), harness.At(h.Addr, 80))
	}
	reach := func(service string, addresses ...string) int {
		return strings.Count(u.Expect(t, "shoal exec "+service+" python /neighbor.py reach "+strings.Join(addresses, " "), 0), "reached")
	}
	check := func(when string) {
		for number := 1; number <= hostCount; number++ {
			worker := fmt.Sprint("mill-test_worker", number)
			if reached := reach(worker, outside...); reached > 0 {
				t.Errorf("%s, %s reaches %d of %v", when, worker, reached, outside)
			}
			if reached := reach(worker, "db:5432", "mill_db:5432", "worker2:8000"); reached != 3 {
				t.Errorf("%s, %s reaches only %d of its own services", when, worker, reached)
			}
		}
	}
	if reached := reach("mill_worker1", outside...); reached != len(outside) {
		t.Fatalf("the source reaches only %d of %v", reached, outside)
	}
	output := u.Expect(t, "shoal clone --host test.test mill mill-test", 0, "it publishes no ports", "http://test.test")
	check("after the clone")
	_, password, _ := strings.Cut(output, "password ")
	get := "curl -so /dev/null -w %{http_code} -H Host:test.test " + s.Host(1).Addr
	u.Expect(t, get, 0, "401")
	u.Expect(t, get+" -u clone:"+strings.Fields(password)[0], 0, "200")

	u.Expect(t, `sed -i 's/init: true/&\n  environment: [VERSION=2]/' compose.yaml; shoal deploy -q mill-test`, 0)
	check("after a deploy")
	u.Expect(t, "shoal service update --publish-add 18001:8000 mill-test_worker1", 1, "is a clone")
	u.Expect(t, "shoal stack open mill-test </dev/null", 1, "PASSWORD", "stays closed")
	u.Expect(t, "shoal stack open --yes mill-test", 0)
	if reach("mill-test_worker1", webhook) != 1 {
		t.Error("the opened clone does not reach the webhook")
	}
	u.Expect(t, "shoal stack rm --volumes mill-test mill", 0)
}

const ledgerServices = `services:
  debit: {<<: *neighbor, command: [debit], restart: always, volumes: ["debits:/data"], deploy: {placement: {constraints: [node.hostname==h2]}}}
  credit: {<<: *neighbor, command: [credit], restart: always, volumes: ["credits:/data"], deploy: {placement: {constraints: [node.hostname==h3]}}}
volumes: {debits: , credits: }
`

// checkOneInstant copies a ledger that gets about 100 entries a second. The later rounds refresh the clone.
func checkOneInstant(t *testing.T, s *harness.Site) {
	u := newProject(t, s.Host(1), ledgerServices)
	u.Expect(t, "shoal deploy -q bank", 0)
	found := func(service string) int {
		count, err := strconv.Atoi(u.Expect(t, "shoal exec bank-test_"+service+" cat /tmp/found", 0))
		harness.Must(t, err)
		return count
	}
	previous := 0
	for range 3 {
		u.Expect(t, "shoal clone bank bank-test", 0, "2 volumes")
		debits := found("debit")
		credits := found("credit")
		if ahead := debits - credits; debits <= previous || ahead < 0 || ahead > 1 {
			t.Errorf("the clone has %d debits and %d credits, and the one before it had %d debits", debits, credits, previous)
		}
		previous = debits
	}
	u.Expect(t, "shoal ls", 0, "clone of bank, data from")
	u.Expect(t, "shoal volume ls --trash", 0, "bank-test_debits")
	u.Expect(t, "shoal clone bank-test bank", 1, "is not a clone of bank-test")
	u.Expect(t, "shoal stack rm --volumes bank-test bank", 0)
}

// The service web starts only if its database has the table.
const dependentServices = `services:
  web:
    image: postgres:17
    environment: {PGPASSWORD: secret}
    user: root
    init: true
    stop_signal: SIGTERM
    command: [sh, -ec, "echo photo >>/files/list; exec sleep 1d"]
    volumes: ["files:/files", "./cache:/cache"]
    tmpfs: [/var/lib/postgresql/data]
    depends_on: {db: {condition: service_healthy}}
    healthcheck: {test: [CMD, psql, -h, db, -U, postgres, -c, "${CHECK}"], interval: 3s}
  db:
    image: postgres:17
    environment: {POSTGRES_PASSWORD: secret, PGUSER: postgres}
    volumes: ["data:/var/lib/postgresql/data"]
    healthcheck: {test: [CMD, pg_isready, -h, 127.0.0.1], interval: 3s}
volumes: {files: , data: {x-claim: {class: xfs, size: 512M, owner: "65534"}}}
`

// checkClonesOfBackups also has a drill, whose service needs its database, and the kinds of storage that the other cases lack.
func checkClonesOfBackups(t *testing.T, s *harness.Site) {
	u := newProject(t, s.Host(1), dependentServices)
	u.Expect(t, "shoal volume class create --driver xfs xfs && CHECK='select 1' shoal deploy -q wiki", 0)
	u.Expect(t, `shoal exec wiki_db psql -c "create table pages as select 'old page' as title" && shoal exec wiki_web sh -c 'echo cached >/cache/page'`, 0)
	u.Expect(t, "CHECK='table pages' shoal deploy -q wiki", 0)
	createRepository(t, s)
	u.Expect(t, "shoal volume backup --repo offsite wiki_data && shoal volume backup --repo offsite wiki_files", 0)
	backup := strings.Fields(u.Expect(t, "shoal volume backups -q --repo offsite wiki_data", 0))[0]
	u.Expect(t, `shoal exec wiki_db psql -c "update pages set title = 'new page'"`, 0)

	u.Expect(t, "shoal volume verify --start wiki_files", 0, "service wiki_web became ready")
	harness.WaitFor(t, "the removal of the drill's clone", func() (string, bool) {
		left := u.Expect(t, "shoal ls; shoal volume ls; shoal volume ls --trash; shoal network ls", 0)
		return left, !strings.Contains(left, "verify")
	})

	const read = "shoal exec wiki-test_db psql -c 'table pages' && shoal exec wiki-test_web cat /cache/page"
	u.Expect(t, "shoal clone --backup "+backup+" wiki wiki-test && "+read, 0, "old page", "cached")
	u.Expect(t, "shoal clone wiki wiki-test && "+read, 0, "new page", "cached")
	u.Expect(t, "shoal exec wiki-test_web rm /cache/page && shoal exec wiki_web cat /cache/page", 0, "cached")
	u.Expect(t, "shoal stack rm --volumes wiki-test wiki && shoal volume repository rm offsite", 0)
}
