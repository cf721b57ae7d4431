//go:build docker

package observer

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"shoal/api/stackspec"
	"shoal/integration/harness"
	"shoal/integration/lab"
)

// rehearsedReleases edit examples/shop, in order. Each is undone in the files unless it is deployed.
var rehearsedReleases = []struct {
	name, edit, flags string
	exitCode          int
	isDeployed        bool
	want              []string
}{
	{
		name: "FailsOnRows", edit: `echo 'alter table products add sku text not null;' >migrations/002.sql`, exitCode: 1,
		want: []string{"the new version fails on the data of shop", `column "sku" of relation "products" contains null values`, "shoal clone shop shop-test"},
	},
	{
		name: "RenamesColumn", exitCode: 1,
		edit: `echo 'alter table products rename name to title;' >migrations/002.sql; sed -i 's/id, name/id, title as name/; s/(name)/(title)/' web.py worker.py`,
		want: []string{"The new version serves", "the old version, which keeps serving during the update, fails", `column "name" does not exist`},
	},
	{
		name: "LocksTable", edit: `echo 'lock table products; select pg_sleep(20);' >migrations/002.sql`, flags: "--dry-run",
		want: []string{"Job migrate completed in 2", "The routes did not respond for 2", "stack shop is unchanged"},
	},
	{
		name: "Good", edit: `echo 'alter table products add price integer;' >migrations/002.sql; sed -i 's/select id, name/&, price/' web.py`, isDeployed: true,
		want: []string{"Cloned shop as of", "The clone serves like production", "The new version serves", "so a rollback is safe", "Deploying shop"},
	},
	{
		name: "GetsDependency", flags: "--rehearse=false", isDeployed: true,
		edit: `echo 'import urllib.request; urllib.request.urlopen(os.environ["WEBHOOK_URL"], timeout=5)' >>web.py`,
	},
	{name: "NeedsOutside", edit: "true", exitCode: 1, want: []string{"inconclusive", "outside the stack", "service shop_web", "urlopen"}},
}

func checkReleases(t *testing.T, s *harness.Site) {
	u := harness.User{Host: s.Host(1), Dir: t.TempDir()}
	harness.Must(t, os.CopyFS(u.Dir, os.DirFS("../../examples/shop")))
	shop := &catalog{domain: shopDomain, client: newClient(0)}
	shop.client.adminPassword = "for-tests"
	webhook := s.Serve(t, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	u.Expect(t, fmt.Sprintf(`printf 'DOMAIN=%s\nADMIN_PASSWORD=for-tests\nWEBHOOK_URL=%s\n' >.env; sed -i 's/}:8000/&,tls=off/' compose.yaml`, shopDomain, webhook), 0)
	u.Expect(t, "shoal deploy -q shop", 0)
	harness.Must(t, shop.check(t.Context(), s.Host(1)))
	version := 1
	for i, r := range rehearsedReleases {
		t.Run(r.name, func(t *testing.T) {
			edited := harness.User{Host: u.Host, Dir: t.TempDir()}
			harness.Must(t, os.CopyFS(edited.Dir, os.DirFS(u.Dir)))
			edited.Expect(t, fmt.Sprintf(`sed -i 's/^VERSION = .*/VERSION = "%d"/' web.py; %s`, i+2, r.edit), 0)
			const schema = `shoal exec shop_db psql -U postgres -c '\d products' -c 'table migrations'`
			before := u.Expect(t, schema, 0)
			clients := shop.startTraffic(t, s.Hosts())
			t.Log(edited.Expect(t, "shoal deploy -q --rehearse "+r.flags+" shop", r.exitCode, r.want...))
			if r.isDeployed {
				version = i + 2
				u.Expect(t, "cp -r "+edited.Dir+"/. .", 0)
			} else if after := u.Expect(t, schema, 0); after != before {
				t.Errorf("the schema has changed from\n%s\nto\n%s", before, after)
			}
			harness.Must(t, noneFailed(clients.collect(t)))
			harness.Must(t, serves(shop.visit(t.Context(), s.Hosts()), release{App: service{Version: version}}))
			harness.Must(t, shop.check(t.Context(), s.Host(1)))
			awaitNoClone(t, s, s.Host(1), "shop")
		})
	}
	u.Expect(t, "shoal history shop", 0, "the rehearsal has passed", "contains null values")
	u.Expect(t, "shoal stack rm --volumes shop", 0)
}

// awaitNoClone waits for the end of a stack's last rehearsal, and until neither the state nor a host has anything of a clone.
func awaitNoClone(t *testing.T, s *harness.Site, via *lab.Host, stack string) (last stackspec.Rehearsal) {
	t.Helper()
	harness.WaitFor(t, "the end of the rehearsal", func() (string, bool) {
		all, err := harness.Client(t, via).ListRehearsals(t.Context(), stack)
		if len(all) > 0 {
			last = all[0]
		}
		return fmt.Sprintf("%+v %v", last, err), !last.EndedAt.IsZero()
	})
	const list = "for kind in stack service network secret config volume; do shoal $kind ls; done; shoal volume ls --trash"
	harness.WaitFor(t, "the removal of "+last.Clone, func() (string, bool) {
		left := harness.User{Host: via, Dir: "/"}.Expect(t, list, 0)
		for _, h := range s.Hosts() {
			left += harness.EngineDocker(t, h, "ps", "--all") + harness.EngineDocker(t, h, "network", "ls") + harness.EngineDocker(t, h, "volume", "ls")
		}
		return left, !strings.Contains(left, last.Clone)
	})
	return last
}

const committedServices = `x-rehearse: true
services:
  web: {image: "python:3.13-slim", init: true, command: [python, -m, http.server], volumes: ["data:/data"], restart: always, environment: [VERSION=1]}
  migrate: {image: "python:3.13-slim", command: [sh, -c, "touch /data/file"], volumes: ["data:/data"], deploy: {mode: replicated-job}, restart: "no"}
volumes: {data: }
`

func checkRehearsedCommits(t *testing.T, s *harness.Site) {
	repository := harness.NewRepository(t)
	repository.Push(t, "first", "echo "+harness.Quoted(committedServices)+" >compose.yaml")
	url, caFile := s.ServeTLS(t, repository.Handler(t, ""))
	u := harness.User{Host: s.Host(1), Dir: "/"}
	u.Expect(t, "shoal git add -q --interval 1h --ca-file "+caFile+" news "+url+"/shop.git", 0)

	repository.Push(t, "bad", `sed -i 's|touch /data/file|rm /data/file; exit 3|' compose.yaml`)
	u.Expect(t, "shoal git sync news", 1, "the rehearsal has failed", "news_migrate")
	u.Expect(t, "shoal exec news_web ls /data/file", 0)

	commit := repository.Push(t, "good", `sed -i 's|rm /data/file; exit 3|true|; s/VERSION=1/VERSION=2/' compose.yaml`)
	u.Expect(t, "shoal git sync news && shoal exec news_web env", 0, "VERSION=2")
	if last := awaitNoClone(t, s, u.Host, "news"); last.Result != stackspec.RehearsalPassed {
		t.Errorf("the last rehearsal is %+v", last)
	}
	u.Expect(t, "shoal git ls --format {{.Commit}}:{{.Status}}.", 0, commit+":deployed.")
	u.Expect(t, "shoal git rm news && shoal stack rm --volumes news", 0)
}

const rehearsedServices = `x-rehearse: true
services:
  web:
    <<: *neighbor
    command: [serve]
    volumes: ["data:/data"]
    depends_on: {migrate: {condition: service_completed_successfully}}
    deploy: {placement: {constraints: [node.hostname==h3]}}
  migrate: {image: "python:3.13-slim", command: [sh, -c, "sleep 3; echo $VERSION"]}
volumes: {data: }
`

// checkRehearsalFaults has one fault of each kind. Package rehearsal has them at each step.
func checkRehearsalFaults(t *testing.T, s *harness.Site) {
	u := newProject(t, s.Host(1), rehearsedServices)
	u.Expect(t, "VERSION=0 shoal deploy -q farm", 0)
	signal := func(name string) func(*testing.T) *lab.Host {
		return func(t *testing.T) *lab.Host {
			u.Expect(t, "kill -"+name+" $(cat pid)", 0)
			return nil
		}
	}
	faults := []struct {
		name, activity string
		cause          func(*testing.T) (toBoot *lab.Host)
		want           stackspec.RehearsalResult
	}{
		{"Interrupt", "Starting the clone", signal("TERM"), stackspec.RehearsalCancelled},
		{"LostClient", "Deploying the new version", signal("KILL"), stackspec.RehearsalPassed},
		{"LostLeader", "Deploying the new version", func(t *testing.T) *lab.Host {
			leader := s.Leader(t, s.Host(1))
			harness.Must(t, leader.Daemon().Kill9())
			harness.StartDaemon(t, leader)
			return nil
		}, stackspec.RehearsalPassed},
		{"LostNode", "Starting the clone", func(t *testing.T) *lab.Host {
			harness.Must(t, s.Host(3).PowerOff())
			s.AwaitDown(t, s.Host(1), s.Host(3))
			return s.Host(3)
		}, stackspec.RehearsalInconclusive},
	}
	for i, f := range faults {
		t.Run(f.name, func(t *testing.T) {
			var client errgroup.Group
			script := fmt.Sprintf(`cd %s; echo $$ >pid; VERSION=%d exec %s -H unix://%s deploy farm`, u.Dir, i+1, harness.ShoalBin(t), u.Host.ShoalSocket())
			client.Go(func() error {
				ctx, cancel := context.WithTimeout(t.Context(), commandTimeout)
				defer cancel()
				_, err := u.Host.Run(ctx, "sh", "-c", script)
				return err
			})
			awaitActivity(t, u.Host, "farm", f.activity)
			if off := f.cause(t); off != nil {
				harness.Boot(t, off)
			}
			t.Log("the client has ended with:", client.Wait())
			last := awaitNoClone(t, s, u.Host, "farm")
			if isDeployed := last.Revision != 0; last.Result != f.want || isDeployed != (last.Result == stackspec.RehearsalPassed) {
				t.Errorf("got %+v, want %v", last, f.want)
			}
			harness.WaitFor(t, "the stack to converge", func() (string, bool) {
				stack, err := harness.Client(t, u.Host).InspectStack(t.Context(), "farm")
				return fmt.Sprint(stack, err), stack.Phase == stackspec.Deployed
			})
		})
	}
}

func awaitActivity(t *testing.T, via *lab.Host, stack, activity string) {
	t.Helper()
	api := harness.Client(t, via)
	harness.Must(t, lab.WaitFor(t.Context(), 2*time.Minute, activity, func() (string, bool) {
		all, err := api.ListRehearsals(t.Context(), stack)
		return fmt.Sprint(all, err), len(all) > 0 && strings.HasPrefix(all[0].Activity, activity)
	}))
}
