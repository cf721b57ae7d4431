//go:build docker

package upgrade

import (
	"fmt"
	"net/http"
	"strings"
	"time"

	"shoal/integration/harness"
	"shoal/integration/lab"
)

// writeShop writes a compose file whose routes have options.
const writeShop = `cat >compose.yaml <<END
services:
  web:
    image: web:1
    environment: [VERSION=1]
    x-route:
      - shop.test:8080,tls=off,rate_limit=100/s,cors_origin=https://app.test
      - shop.test/private,tls=off,ignore_case=true,respond=410
    deploy: {update_config: {monitor: 100ms}}
END`

// teamUpgrade has the Git source, the provider, the stored login, the quota and the CSI disk of an upgrade.
type teamUpgrade struct {
	*upgrade
	manager *lab.Host
	admin   harness.User
	repo    harness.Repository
	issuer  *harness.Issuer
	version int // of the last commit
}

func newTeamUpgrade(cluster *upgrade) *teamUpgrade {
	t := cluster.t
	u := &teamUpgrade{upgrade: cluster, manager: cluster.Host(1), repo: harness.NewRepository(t), version: 1}
	u.admin = harness.User{Host: u.manager, Dir: t.TempDir()}
	u.runReleased("quota set --stack shop --memory 256M --default-limit-memory 64M shop")
	u.addSource()
	u.addProvider()
	u.logIn(u.released)
	u.createDisk()
	u.checkDryRun()
	u.BlockClusterPort(t) // the task of the Git source must not need it
	return u
}

// checkChanges moves the disk to another node, and replaces the stored login.
func (u *teamUpgrade) checkChanges() {
	u.admin.Expect(u.t, "shoal service update -q --constraint-rm node.role==worker --constraint-add node.role==manager notes", 0)
	u.admin.Expect(u.t, u.clientCommand(u.current)+" logout", 0)
	u.logIn(u.current)
	u.checkStored()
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
