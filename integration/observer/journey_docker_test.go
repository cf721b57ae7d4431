//go:build docker

package observer

import (
	"crypto/rand"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"testing"

	"shoal/api"
	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
	"shoal/overlay"
)

const (
	shopDomain    = "shop.example.com"
	stagingDomain = "staging.example.com"
	newsDomain    = "news.example.com"
	wwwDomain     = "www.example.com"
)

// journeySteps run in order, and each starts from what the previous ones have left.
var journeySteps = []struct {
	name     string
	minHosts int
	take     func(*journey, *testing.T)
}{
	{name: "Install", take: (*journey).install},
	{name: "CreateCluster", take: (*journey).createCluster},
	{name: "Deploy", take: (*journey).deploy},
	{name: "Capture", take: (*journey).capture, minHosts: 3},
	{name: "ScaleDatabase", take: (*journey).scaleDatabase},
	{name: "Rehearse", take: (*journey).rehearse},
	{name: "BadRelease", take: (*journey).badRelease},
	{name: "BadMigration", take: (*journey).badMigration},
	{name: "Update", take: (*journey).update},
	{name: "Inspect", take: (*journey).inspect},
	{name: "ChangePassword", take: (*journey).changePassword},
	{name: "LookBack", take: (*journey).lookBack, minHosts: 3},
	{name: "RestoreUpload", take: (*journey).restoreUpload},
	{name: "AddGitSource", take: (*journey).addGitSource},
	{name: "LoseFirstHost", take: (*journey).loseFirstHost},
	{name: "WorkWithoutIt", take: (*journey).workWithoutFirstHost, minHosts: 3},
	{name: "FirstHostReturns", take: (*journey).bootFirstHost},
	{name: "AddColleague", take: (*journey).addColleague},
	{name: "MoveToGit", take: (*journey).moveToGit},
	{name: "PushLine", take: (*journey).pushLine},
	{name: "RemoveColleague", take: (*journey).removeColleague},
	{name: "ChangeSource", take: (*journey).changeSource},
	{name: "SetUpBackups", take: (*journey).setUpBackups},
	{name: "MigrateAfterBackup", take: (*journey).migrateAfterBackup},
	{name: "LoseAllHosts", take: (*journey).loseAllHosts},
	{name: "Rebuild", take: (*journey).rebuild},
	{name: "OldHostsReturn", take: (*journey).returnOldHosts},
}

// TestJourney follows the README with examples/shop.
func TestJourney(t *testing.T) {
	t.Parallel()
	t.Run("ThreeHosts", func(t *testing.T) { runJourney(t, 3) })
	t.Run("OneHost", func(t *testing.T) {
		tiertest.FullOnly(t)
		runJourney(t, 1)
	})
}

func runJourney(t *testing.T, hosts int) {
	t.Parallel()
	j := newJourney(t, hosts)
	for _, s := range journeySteps {
		if hosts >= s.minHosts && !t.Run(s.name, func(t *testing.T) { s.take(j, t) }) {
			return
		}
	}
}

// install uses settings with which the build cache has everything. Another architecture would take minutes.
func (j *journey) install(t *testing.T) {
	j.run(t, `test "$(id -u)" != 0; test -z "$(command -v docker; command -v shoal)"`)
	j.run(t, "cd shoal; CGO_ENABLED=0 go run -trimpath ./internal/install -arch "+runtime.GOARCH)
}

// createCluster adds the third host later. The cluster must then have three managers, and so survive the loss of one.
func (j *journey) createCluster(t *testing.T) {
	if len(j.hosts) == 1 {
		j.run(t, "shoal cluster create root@h1")
	} else {
		j.run(t, "shoal cluster create root@h1 root@h2")
		j.run(t, "shoal node add root@h3", "a worker, to be promoted to a manager", "root@h3: joining as a manager")
	}
	j.save(t, "acme.pem", j.authority.APIRoot)
	j.run(t, "shoal route settings --acme-email admin@example.com --acme-ca-file acme.pem --acme-directory "+j.authority.Directory)
}

// forgetsVolume reports whether the database has no volumes key, as in one of the runs.
func (j *journey) forgetsVolume() bool { return max(len(j.lost), len(j.hosts)) == 1 }

func (j *journey) databaseVolume() string {
	if j.forgetsVolume() {
		return "shop_db-1-var-lib-postgresql-data"
	}
	return "shop_data"
}

func (j *journey) deploy(t *testing.T) {
	j.run(t, "cp -r shoal/examples/shop .")
	if j.forgetsVolume() {
		j.run(t, `sed -i '/"data:/d; /^  data:/d' shop/compose.yaml`)
	}
	j.save(t, "shop/.env", "DOMAIN="+shopDomain, "ADMIN_PASSWORD="+j.shop.client.adminPassword, "WEBHOOK_URL="+j.webhook.url)
	output := j.run(t, "cd shop; shoal deploy shop", "Using compose.yaml, .env\n", "https://"+shopDomain)
	if builds := strings.Count(output, "RUN pip install"); builds != 1 {
		t.Errorf("the Dockerfile was built %d times", builds)
	}
	j.awaitPage(t, shopDomain, "no products") // the certificate can follow the deploy
	harness.Contains(t, j.judge(t, "shoal deploy shop", j.shop.startTraffic(t, j.hosts)), "no changes")
}

// capture sends a request through every proxy, two of which pass it to another host. The same capture must read it
// inside the tunnel, and on the hosts' links when a client sends it without TLS.
func (j *journey) capture(t *testing.T) {
	marker := rand.Text()
	countReadable := func(c *client, link string) int64 {
		stop := harness.Capture(t, j.hosts, link, marker)
		for _, h := range j.hosts {
			_, err := c.fetch(t.Context(), target{proxy: h, host: shopDomain}, "/?marker="+marker, nil)
			harness.Must(t, err)
		}
		_, readable := stop()
		return readable
	}
	stop := harness.Capture(t, j.hosts, "eth0", marker)
	harness.WaitFor(t, "the request inside the tunnel", func() (string, bool) {
		return "no packet has it", countReadable(j.shop.client, overlay.TunnelLink) > 0
	})
	if packets, readable := stop(); packets == 0 || readable > 0 {
		t.Errorf("%d of %d packets between the hosts show the request", readable, packets)
	}
	harness.WaitFor(t, "a request without TLS on the hosts' links", func() (string, bool) {
		return "no packet has it", countReadable(newClient(0), "eth0") > 0
	})
}

// scaleDatabase is a mistake.
func (j *journey) scaleDatabase(t *testing.T) {
	j.run(t, "! shoal service scale shop_db=2", "of PostgreSQL would", j.databaseVolume())
}

// rehearse releases a migration that is first tried on a clone.
func (j *journey) rehearse(t *testing.T) {
	j.version++
	j.save(t, "shop/migrations/001_required.sql", "alter table products add check (name <> '');")
	j.run(t, fmt.Sprintf(`sed -i 's/^VERSION = .*/VERSION = "%d"/' shop/web.py`, j.version))
	output := j.judge(t, "shoal deploy --rehearse shop", j.shop.startTraffic(t, j.hosts))
	harness.Contains(t, output, "(2 volumes, ", "Job migrate completed", "so a rollback is safe", "Deploying shop")
	if builds := strings.Count(output, "RUN pip install"); builds != 1 {
		t.Errorf("the Dockerfile was built %d times", builds)
	}
	j.run(t, "! (shoal ls; shoal volume ls; shoal volume ls --trash) | grep rehearsal")
}

// badRelease forgets the migration that its code needs, so its home page responds with 500.
func (j *journey) badRelease(t *testing.T) {
	j.run(t, `sed -i.good 's/^VERSION = .*/VERSION = "bad"/; s/select id, name/&, price/' shop/web.py`)
	bad := step{name: "shoal deploy shop", isBad: true, before: release{App: service{Version: j.version}}}
	output := j.judgeStep(t, bad, j.shop.startTraffic(t, j.hosts))
	harness.Contains(t, output, "GET "+shopDomain+"/ gets the status 500", "port_check", "was rolled back", `column "price" does not exist`)
	j.run(t, "mv shop/web.py.good shop/web.py")
}

// badMigration breaks the old version too, so only the data from before it brings the shop back.
func (j *journey) badMigration(t *testing.T) {
	const file = "shop/migrations/002_title.sql"
	j.save(t, file, "alter table products rename name to title;")
	output, exitCode := j.try(t, "cd shop; shoal deploy shop")
	if exitCode != 1 {
		t.Fatalf("the exit code is %d:\n%s", exitCode, output)
	}
	harness.Contains(t, output, "then the rollback failed", "jobs that have run in the undone change: shop_migrate", "shoal rollback --with-data")
	j.run(t, "rm "+file+"; shoal rollback --with-data shop", "of volume "+j.databaseVolume())
	harness.Must(t, j.shop.check(t.Context(), j.hosts[0]))
}

// update releases code that needs a migration. The old worker cannot finish its job before the new version serves.
func (j *journey) update(t *testing.T) {
	j.version++
	j.save(t, "shop/migrations/002_price.sql", "alter table products add price integer;")
	j.run(t, fmt.Sprintf(`sed -i 's/^VERSION = .*/VERSION = "%d"/; s/select id, name/&, price/' shop/web.py`, j.version))
	clients := j.shop.startTraffic(t, j.hosts)
	job := j.webhook.holdUntil(t, "the new version while the old worker is busy", func() error {
		harness.Hold(t, failurePause)
		return serves(j.shop.visit(t.Context(), j.hosts[:1]), release{App: service{Version: j.version}})
	})
	output := j.judge(t, "shoal deploy shop", clients)
	harness.Contains(t, output, "Restarting shop_migrate, shop_web, shop_worker: another build\n")
	harness.Must(t, <-job)
}

// changePassword uses a second checkout without .env, and then no checkout at all. Neither the rollback
// nor the first checkout brings the old password back.
func (j *journey) changePassword(t *testing.T) {
	j.run(t, "mkdir empty && cp -r shop second && rm second/.env")
	j.run(t, "cd second; shoal deploy shop", "Using the stack's copy of .env", "no changes")
	j.run(t, `cd second; sed -i '/report.py/a\    deploy: {labels: [edition=second]}' compose.yaml; shoal deploy shop`, "Updating service shop_report")

	j.shop.client.adminPassword = rand.Text()
	j.run(t, "cd empty; echo "+j.shop.client.adminPassword+" | shoal env set shop ADMIN_PASSWORD")
	j.run(t, "shoal env ls shop", "ADMIN_PASSWORD", "env set", "DOMAIN", ".env")
	const readPassword = `shoal exec shop_web sh -c 'echo $ADMIN_PASSWORD'`
	const suggestedRollback = `eval "$(shoal rollback shop 2>&1 | grep -o 'shoal rollback --to [0-9]* shop')"`
	j.run(t, suggestedRollback+" && "+readPassword, "Updating service shop_report", j.shop.client.adminPassword)
	j.run(t, "cd shop; shoal deploy shop && "+readPassword, "Keeping ADMIN_PASSWORD", j.shop.client.adminPassword)
	harness.Must(t, j.shop.check(t.Context(), j.hosts[0]))
}

func (j *journey) inspect(t *testing.T) {
	j.run(t, "shoal job run --wait shop_report")
	j.run(t, "shoal stack logs --tail 5 shop", "Booting worker", "worker stopped", "applied 002_price.sql", "new products", "shop_db")
	j.run(t, "echo 'table migrations' | shoal exec -i shop_db psql -U postgres", "002_price.sql")
	j.run(t, "shoal ls", "shop ", "https://"+shopDomain, "shoal deploy")
	j.run(t, "shoal status shop", "Stack shop: ", "URL:       https://"+shopDomain, "service shop_web: ")
	j.run(t, "shoal logs --tail 5 shop", "Booting worker", "shop_db")
	j.run(t, "cd shop/migrations; shoal logs migrate && shoal ps web && shoal exec db pg_isready", "applied 002_price.sql", "shop_web.1", "accepting connections")
	j.run(t, "cd shop; echo copied >../note; shoal cp ../note web:/tmp/ && shoal exec web cat /tmp/note", "copied\n")
	j.run(t, "shoal backup ls", "(cluster state)", "shop_uploads")
	j.run(t, "ssh root@h1 ufw status", "LIMIT") // the user is not locked out
}

// restoreUpload deletes a customer's photo by mistake, and gets it back while the shop serves.
func (j *journey) restoreUpload(t *testing.T) {
	products, err := j.shop.list(t.Context(), j.hosts[0])
	harness.Must(t, err)
	lost := products[j.shop.acknowledged[0]]
	j.run(t, "shoal volume snapshot create shop_uploads daily")
	j.run(t, fmt.Sprintf(`shoal exec shop_web python -c 'import os; os.remove("/uploads/%d")'`, lost.ID))
	if _, err := j.shop.get(t.Context(), j.hosts[0], fmt.Sprint("/photos/", lost.ID)); err == nil {
		t.Fatal("the deleted photo is still served")
	}
	j.run(t, "shoal volume files -q --snapshot daily shop_uploads", fmt.Sprintln(lost.ID))
	restore := fmt.Sprint("shoal volume snapshot restore shop_uploads daily --path ", lost.ID)
	j.run(t, restore+" --download recovered; sha256sum recovered/*", lost.Name)
	j.judge(t, restore, j.shop.startTraffic(t, j.hosts))
	harness.Must(t, j.shop.check(t.Context(), j.hosts[0]))
}

// newsCompose needs no build.
const newsCompose = `services:
  web:
    image: python:3.13-slim
    init: true
    command: [python, -m, http.server, --directory, /site]
    volumes: ["./index.html:/site/index.html:ro"]
    x-route: ` + newsDomain + `:8000`

func (j *journey) addGitSource(t *testing.T) {
	j.repository.Push(t, "open", "echo open >index.html; echo "+harness.Quoted(newsCompose)+" >compose.yaml")
	certificate, err := os.ReadFile(j.gitCAFile)
	harness.Must(t, err)
	j.save(t, "git.pem", string(certificate))
	j.run(t, "shoal git add --interval 5s --ca-file git.pem --grant host:"+newsDomain+" news "+j.gitURL+"/shop.git")
	j.awaitPage(t, newsDomain, "open")
}

// loseFirstHost also pushes a commit, which must be deployed as soon as the cluster can.
func (j *journey) loseFirstHost(t *testing.T) {
	harness.Must(t, j.hosts[0].PowerOff())
	j.shop.client.keptAlive.CloseIdleConnections()
	j.repository.Push(t, "outage", "echo outage >index.html")
	if len(j.hosts) > 1 {
		j.run(t, "shoal node ls", "h2", "h3")
		return
	}
	output, exitCode := j.try(t, "shoal node ls")
	if exitCode == 0 || !strings.Contains(output, "root@h1") {
		t.Errorf("want an error that names the host, got exit code %d and:\n%s", exitCode, output)
	}
}

func (j *journey) workWithoutFirstHost(t *testing.T) {
	staging := newCatalog(t, stagingDomain, j.roots)
	j.save(t, "shop/staging.env", "ENV_FILE=staging.env", "DOMAIN="+stagingDomain, "ADMIN_PASSWORD="+staging.client.adminPassword)
	j.run(t, "cd shop; shoal deploy --env-file staging.env staging", "Using compose.yaml, staging.env\n")
	j.awaitPage(t, stagingDomain, "no products")
	harness.Must(t, staging.check(t.Context(), j.hosts[1]))
	j.awaitPage(t, newsDomain, "outage")
	j.run(t, "shoal secret ls", "shop_db_password", "staging_db_password")

	// The shop has one copy of each volume, which the scheduler may have put on h1.
	if !strings.Contains(j.run(t, "shoal volume ls | grep shop_"), " h1 ") {
		harness.Must(t, j.shop.check(t.Context(), j.hosts[1]))
	}
	harness.WaitFor(t, "h1 among the problems", func() (string, bool) {
		problems := j.problems(t)
		return fmt.Sprint(problems), slices.ContainsFunc(problems, func(p api.Problem) bool { return p.Object.Name == "h1" })
	})
}

// bootFirstHost expects everything to serve again before the user's next command.
func (j *journey) bootFirstHost(t *testing.T) {
	harness.Must(t, lab.System{Host: j.hosts[0]}.BootAgain(t.Context(), sshPort))
	j.awaitPage(t, shopDomain, "/photos/")
	j.awaitPage(t, newsDomain, "outage")
	harness.Must(t, j.shop.check(t.Context(), j.hosts[0]))

	// Commands have moved to another manager, but the build must return to h1's cache.
	clients := j.shop.startTraffic(t, j.hosts)
	harness.Contains(t, j.judge(t, "shoal deploy shop", clients), "no changes")
}
