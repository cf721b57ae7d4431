//go:build docker

package upgrade

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/tiertest"
	"shoal/raftstore/state"
)

// writeShop writes a compose file whose routes have options of level 4.
const writeShop = `echo "services: {web: {environment: [OVERRIDE=1]}}" >compose.override.yaml
cat >compose.yaml <<END
services:
  web:
    image: web:1
    environment: [VERSION=1]
    x-route:
      - shop.test:8080,tls=off,rate_limit=100/s,cors_origin=https://app.test
      - shop.test/private,tls=off,ignore_case=true,respond=410
    deploy: {update_config: {monitor: 100ms}}
END`

// teamUpgrade is a manager and a worker that start on the level 4 release.
type teamUpgrade struct {
	*upgrade
	manager *lab.Host
	admin   harness.User
	repo    harness.Repository
	issuer  *harness.Issuer
	version int // of the last commit
}

// TestUpgradeKeepsSourcesAndLogins upgrades node by node, and uses what the release and its client have stored.
func TestUpgradeKeepsSourcesAndLogins(t *testing.T) {
	t.Parallel()
	u := &teamUpgrade{upgrade: newReleasedCluster(t, level4Release, 2, 1, lab.HostConfig{Engine: "newest"}), repo: harness.NewRepository(t), version: 1}
	u.manager = u.Host(1)
	u.worker = u.Host(2)
	u.admin = harness.User{Host: u.manager, Dir: t.TempDir()}
	u.runReleased("quota set --stack shop --memory 256M --default-limit-memory 64M shop")
	u.addSource()
	u.addProvider()
	u.logIn(u.released)
	u.createDisk()
	writer := u.ContainerOf(t, u.worker, "notes")
	u.checkUpgradeNotes()
	u.BlockClusterPort(t) // the task of the release cannot even learn of the upgrade

	for _, h := range u.Hosts() {
		u.checkStored()
		u.swapDaemon(h, u.current)
		u.AwaitReady(t, u.manager, 2)
		u.push()
	}
	u.admin.Expect(t, "shoal cluster finalize", 0, fmt.Sprint("feature level ", state.Level))
	u.push()
	if u.ContainerOf(t, u.worker, "notes") != writer {
		t.Error("the upgrade replaced the task that has the disk")
	}
	u.checkStored()

	u.admin.Expect(t, "shoal service update -q --constraint-rm node.role==worker --constraint-add node.role==manager notes", 0)
	u.admin.Expect(t, u.clientCommand(u.current)+" logout", 0)
	u.logIn(u.current)
	u.refuseOlderClients()
	u.checkStored()
	u.admin.Expect(t, "shoal git ls && shoal service inspect shop_web", 0, "compose.override.yaml is deployed too", "OVERRIDE=1")
	u.admin.Expect(t, "shoal git update -c compose.yaml shop && ! shoal service inspect -f {{.Spec.TaskTemplate.ContainerSpec.Env}} shop_web | grep OVERRIDE", 0)
}

// checkUpgradeNotes runs a dry run, which fails on these hosts without SSH, but still prints the notes.
func (u *teamUpgrade) checkUpgradeNotes() {
	const dryRun = "shoal cluster upgrade --dry-run"
	u.admin.Expect(u.t, dryRun, 1, "has no SSH destination", "Git sources refuse a commit", "shoal provider update --match", "port_check: off")
	u.admin.Expect(u.t, dryRun+" | grep -e merge_slashes -e image-expiry", 1) // notes for 1.0.0
}

// refuseOlderClients has released clients read and write objects that have settings which they do not know.
func (u *teamUpgrade) refuseOlderClients() {
	t := u.t
	level3 := tiertest.Prebuilt(t, "bin/releases/1.0.0/shoal")
	u.admin.Expect(t, level3+" volume class update --default cloud", 1, "FSType", "upgrade the client")
	u.admin.Expect(t, `echo 'services: {web: {image: "web:1", x-route: "blog.test:8080,tls=off,compress", deploy: {replicas: 0}}}' | shoal deploy -c - blog`, 0)
	u.admin.Expect(t, level3+" service update -d --route-add old.test:8080,tls=off blog_web", 1, "Routes.", "upgrade the client")
	u.admin.Expect(t, level3+" stack export blog | "+level3+" stack deploy -c - blog", 1, "upgrade the client")
	u.admin.Expect(t, level3+" service scale -d blog_web=1", 0)
	u.admin.Expect(t, u.released+" route settings --access-log && shoal route settings --traefik-exposed-by-default=false", 0)
	u.admin.Expect(t, u.released+" route settings --access-log=false", 1, "TraefikOptIn", "upgrade the client")
}

func (u *teamUpgrade) runReleased(format string, args ...any) string {
	u.t.Helper()
	return u.cli(u.released, u.manager, fmt.Sprintf(format, args...))
}

func (u *teamUpgrade) addSource() {
	u.repo.Push(u.t, "version 1", writeShop)
	url, caFile := u.ServeTLS(u.t, u.repo.Handler(u.t, "a-token"))
	u.cli(u.released, u.manager, "secret create git-token -", "a-token")
	u.runReleased("git add --interval 5s --grant host:shop.test --secret git-token --ca-file %s shop %s/shop.git", caFile, url)
}

// push waits until every host serves a new commit.
func (u *teamUpgrade) push() {
	u.t.Helper()
	u.version++
	subject := fmt.Sprint("version ", u.version)
	commit := u.repo.Push(u.t, subject, fmt.Sprintf("sed -i 's/VERSION=[0-9]*/VERSION=%d/' compose.yaml", u.version))
	harness.AwaitOutput(u.t, u.manager, "git ls --format {{.Commit}}:{{.Status}}", commit+":deployed")
	for _, h := range u.Hosts() {
		u.awaitRoute(h, "shop.test", subject)
	}
}

func (u *teamUpgrade) addProvider() {
	var caFile string
	u.issuer = harness.StartIssuer(u.t, func(h http.Handler) (url string) {
		url, caFile = u.ServeTLS(u.t, h)
		return url
	})
	u.runReleased("provider create --gitlab --ca-file %s --issuer %s gitlab", caFile, u.issuer.URL)
	u.runReleased("provider allow --claim project_id=4711 --role deployer --stack shop gitlab")
}

// clientCommand returns the start of a command that has nothing but the stored login. It does not see
// the host's daemon, which would take precedence.
func (u *teamUpgrade) clientCommand(program string) string {
	const hideDaemon = `unshare -m sh -ec 'mount -t tmpfs none /run; mount -t tmpfs none /var/lib; exec "$@"' sh`
	return fmt.Sprintf(`%s env -u DOCKER_HOST -u SHOAL_HOST DOCKER_CONFIG="$PWD" %q`, hideDaemon, program)
}

func (u *teamUpgrade) logIn(program string) {
	u.t.Helper()
	caHash, audience, _ := strings.Cut(u.runReleased("provider ls --format {{.CAHash}},{{.ClientID}}"), ",")
	token := u.issuer.IDToken(audience, time.Hour, `"sub":"job","project_path":"acme/shop","project_id":"4711","pipeline_id":"9","user_login":"dev"`)
	u.admin.Expect(u.t, fmt.Sprintf("SHOAL_ID_TOKEN=%s %s login --provider gitlab --ca-hash %s tcp://%s",
		token, u.clientCommand(program), caHash, harness.At(u.manager.Addr, 2377)), 0)
}

func (u *teamUpgrade) createDisk() {
	u.DeployLoopDriver(u.t, "")
	u.runReleased("volume class create --driver csi --plugin loop --fs-type xfs cloud")
	u.runReleased("volume create --class cloud --size 320M notes")
	u.runReleased("service create -q --no-resolve-image --stop-signal KILL --update-monitor 1ms --wait-timeout 2m --constraint node.role==worker " +
		"--name notes --mount type=cluster,source=notes,target=/data lab/loopcsi:debian sleep 1d")
	u.admin.Expect(u.t, "shoal exec notes sh -c 'echo on the disk >/data/text'", 0)
}

// checkStored uses the login, the quota, the disk and the route options, with the current CLI.
func (u *teamUpgrade) checkStored() {
	t := u.t
	t.Helper()
	deployer := u.clientCommand(u.current)
	if services := u.admin.Expect(t, deployer+" service ls", 0, "shop_web"); strings.Contains(services, "notes") {
		t.Errorf("the stored login is not limited to its stack:\n%s", services)
	}
	u.admin.Expect(t, deployer+" service scale shop_web=5", 1, "of 256M")
	u.admin.Expect(t, "shoal exec notes cat /data/text", 0, "on the disk")
	for _, h := range u.Hosts() {
		curl := "curl -isS -m 5 -H 'Host: shop.test' -H 'Origin: https://app.test' http://" + h.Addr
		u.admin.Expect(t, curl, 0, "Access-Control-Allow-Origin: https://app.test", fmt.Sprint("version ", u.version))
		u.admin.Expect(t, curl+"/Private", 0, "410 Gone")
	}
}

// TestGitSourceWithMixedManagers runs the task of each version under a leader of the other, and downgrades its node.
func TestGitSourceWithMixedManagers(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	u := &teamUpgrade{upgrade: newReleasedCluster(t, level4Release, 3, 3), repo: harness.NewRepository(t), version: 1}
	u.manager = u.Leader(t, u.Host(1))
	own := harness.Others(u.Hosts(), u.manager)[0]
	u.addSource()
	u.runReleased("service update -q --update-monitor 100ms --constraint-add node.hostname==%s shoal-git-shop", own.Name)
	install := func(h *lab.Host, program string) {
		u.swapDaemon(h, program)
		u.AwaitReady(t, h, 3)
	}
	install(own, u.current)
	u.push()
	for _, h := range harness.Others(u.Hosts(), own) {
		install(h, u.current)
	}
	install(own, u.released)
	u.push()
}
