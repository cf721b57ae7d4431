//go:build docker

package stack

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"shoal/api/gitspec"
	"shoal/api/notify"
	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

const gitCompose = `cat >compose.yaml <<END
services:
  web:
    image: web:1
    environment: [VERSION=1]
    ports: ["8080:8080"]
    secrets: [password]
    deploy:
      update_config: {order: start-first, monitor: 2s}
      rollback_config: {order: start-first, monitor: 100ms}
secrets:
  password: {file: password.age}
END
`

const encryptPassword = `printf hunter2 | age -a -r "$(age-keygen -y ../age.key)" >password.age`

// gitSite has three managers, and a repository on h1's sshd.
type gitSite struct {
	*harness.Site
	t       *testing.T
	repo    harness.Repository
	admin   harness.User
	webhook *harness.Webhook
}

func TestGit(t *testing.T) {
	t.Parallel()
	s := &gitSite{Site: harness.FormSite(t, 3, 3), t: t, repo: harness.NewRepository(t)}
	s.admin = harness.User{Host: s.Host(2), Dir: s.repo.Dir}
	s.BlockClusterPort(t)
	s.webhook = s.StartWebhook(t)
	s.webhook.Add(t, s.Host(2), "--delay", "1s")
	overHTTPS := make(chan struct{})
	go func() {
		defer close(overHTTPS)
		t.Run("ChartOverHTTPS", func(t *testing.T) { chartOverHTTPS(t, s.Site) })
	}()
	defer func() { <-overHTTPS }()

	s.addOverSSH()
	s.pushUnchangedFiles()
	s.push("version 2", "sed -i s/VERSION=1/VERSION=2/ compose.yaml", "deployed")
	s.serves("version 2")
	s.admin.Expect(t, "shoal stack history shop", 0, "version 2")
	s.admin.Expect(t, "shoal history shop", 0, "added a Git source to stack shop", "of stack shop, from commit ", `"version 2`)
	<-overHTTPS
	s.restartOwnDaemon()
	s.checkRightsOfSocket()
	s.breakAndRepair()
	s.rollBackByHand()
	s.awaitMessages(notify.Firing, notify.Firing, notify.Resolved)
	s.admin.Expect(t, "shoal git rm shop && ! shoal token ls | grep shoal-git && ! shoal secret ls | grep shoal-git", 0)
	s.serves("version 3")
}

func (s *gitSite) serves(version string) {
	s.t.Helper()
	harness.HostNamespace(s.Host(3)).Served(s.t, harness.At(s.Host(2).Addr, 8080), version)
}

// push waits until the row of the source has the new commit and a status.
func (s *gitSite) push(subject, script, status string) string {
	s.t.Helper()
	commit := s.repo.Push(s.t, subject, script)
	want := status + " " + commit
	if status == "deployed" {
		want = commit + ":" + status
	}
	harness.AwaitOutput(s.t, s.Host(2), "git ls --format {{.Stack}}:{{.Commit}}:{{.Status}}", want)
	return commit
}

func (s *gitSite) revisions() int {
	s.t.Helper()
	return len(strings.Fields(s.admin.Expect(s.t, "shoal stack history -q shop", 0)))
}

func (s *gitSite) addOverSSH() {
	t := s.t
	server := s.Host(1)
	publicKey := s.admin.Expect(t, "age-keygen -o age.key 2>/dev/null; ssh-keygen -q -t ed25519 -N '' -f key; cat key.pub", 0)
	harness.Available(t, server.StartSSH(t.Context(), strings.TrimSpace(publicKey), 22))
	s.admin.Expect(t, fmt.Sprintf("shoal secret create deploy-key key && ssh-keyscan %s >hosts && echo %[1]s $(cat key.pub) >wrong", server.Addr), 0)
	s.repo.Push(t, "version 1", gitCompose+`echo "services: {web: {environment: [VERSION=0]}}" >compose.override.yaml; `+encryptPassword)
	add := fmt.Sprintf("shoal git add --interval 5s --secret deploy-key --age-key age.key shop ssh://root@%s%s/shop.git --known-hosts ", server.Addr, s.repo.Dir)

	s.admin.Expect(t, add+"wrong", 1, "another host key", "the source was not added")
	s.admin.Expect(t, add+"hosts", 0, "deployed commit", "compose.override.yaml is not read")
	s.serves("version 1")
	s.admin.Expect(t, "shoal exec shop_web /bin/web cat /run/secrets/password", 0, "hunter2")
	s.admin.Expect(t, add+"hosts", 1, "already has a Git source")
	team := "SHOAL_TOKEN=$(shoal token create -q --role deployer team) && export SHOAL_TOKEN && "
	s.admin.Expect(t, team+"shoal git ls && ! shoal exec shoal-git-shop /shoal version && ! shoal service update --secret-add shoal-git-shop-token shop_web", 0)
}

func (s *gitSite) pushUnchangedFiles() {
	s.push("encrypt again", "echo text >README; "+encryptPassword, "deployed")
	if n := s.revisions(); n != 1 {
		s.t.Errorf("%d revisions after a commit that changes nothing", n)
	}
}

func sourceHost(t *testing.T, s *harness.Site, admin harness.User) *lab.Host {
	t.Helper()
	return s.ByName(strings.TrimSpace(admin.Expect(t, "shoal service ps -f desired-state=running --format {{.Node}} shoal-git-shop", 0)))
}

func (s *gitSite) restartOwnDaemon() {
	t := s.t
	h := sourceHost(t, s.Site, s.admin)
	before := s.ContainerOf(t, h, "shoal-git-shop")
	harness.Must(t, h.Daemon().Stop(t.Context()))
	harness.StartDaemon(t, h)
	s.AwaitReady(t, s.Host(2), 3)
	s.push("after a restart", "echo restarted >README", "deployed")
	if s.ContainerOf(t, h, "shoal-git-shop") != before {
		t.Error("the restart of its daemon replaced the task of the source")
	}
}

func (s *gitSite) checkRightsOfSocket() {
	t := s.t
	h := sourceHost(t, s.Site, s.admin)
	user := harness.User{Host: h, Dir: s.repo.Dir}
	root := "/proc/" + strings.TrimSpace(harness.EngineDocker(t, h, "inspect", "-f", "{{.State.Pid}}", s.ContainerOf(t, h, "shoal-git-shop"))) + "/root"
	curl := "curl -sS -o /dev/null -w %{http_code} --unix-socket " + root + gitspec.Socket + " http://shoal"
	token := ` -H "Authorization: Bearer $(cat ` + root + gitspec.TokenFile + `)"`
	user.Expect(t, curl+"/services", 0, "401")
	user.Expect(t, curl+"/containers/json", 0, "401")
	user.Expect(t, curl+"/services/shop_web"+token, 0, "200")
	user.Expect(t, curl+"/services/shoal-git-shop"+token, 0, "404")
	user.Expect(t, curl+"/shoal/v1/audit"+token, 0, "403")
	user.Expect(t, "SHOAL_TOKEN=$(cat "+root+gitspec.TokenFile+") shoal -H tcp://"+harness.At(h.Addr, 2377)+" service ls", 1, "works only in its task")
}

// messages returns the statuses of the stack's failed deploys that were sent.
func (s *gitSite) messages() (statuses []notify.Status, text string) {
	var seen []string
	for _, m := range s.webhook.Messages() {
		for _, p := range m.Data.Problems {
			if p.Stack == "shop" && !slices.Contains(seen, m.ID) {
				statuses = append(statuses, p.Status)
				text += fmt.Sprintln(p.Kind, p.Summary, p.Cause)
			}
		}
		seen = append(seen, m.ID)
	}
	return statuses, text
}

func (s *gitSite) awaitMessages(want ...notify.Status) (text string) {
	s.t.Helper()
	harness.WaitFor(s.t, fmt.Sprint("the messages ", want), func() (string, bool) {
		var got []notify.Status
		got, text = s.messages()
		return fmt.Sprint(got, text), slices.Equal(got, want)
	})
	return text
}

func (s *gitSite) breakAndRepair() {
	t := s.t
	crashing := s.push("crash", `sed -i 's/^    ports/    command: [crash]\n&/' compose.yaml`, "failed")
	harness.Contains(t, s.awaitMessages(notify.Firing), crashing)
	s.serves("version 2")
	before := s.revisions()

	leader := s.Leader(t, s.Host(2))
	harness.Must(t, leader.Daemon().Kill9())
	harness.StartDaemon(t, leader)
	s.AwaitReady(t, s.Host(2), 3)
	s.admin.Expect(t, "shoal service update -q --force --update-monitor 100ms shoal-git-shop", 0)
	unrelated := s.repo.Push(t, "unrelated", "echo more >README")
	harness.AwaitOutput(t, s.Host(2), "service logs shoal-git-shop", unrelated+" changes no file")
	s.awaitMessages(notify.Firing)
	refused := s.push("privileged", `sed -i 's/command: .*/privileged: true/' compose.yaml`, "refused")
	harness.Contains(t, s.awaitMessages(notify.Firing, notify.Firing), refused, "compose.yaml:", "grant privileged")
	s.admin.Expect(t, "shoal git ls", 0, "compose.yaml:", "grant privileged")
	if after := s.revisions(); after != before {
		t.Errorf("%d revisions after the leader change, and %d before", after, before)
	}
	s.serves("version 2")

	s.push("version 3", "sed -i '/privileged/d; s/VERSION=2/VERSION=3/' compose.yaml", "deployed")
	s.serves("version 3")
}

func (s *gitSite) rollBackByHand() {
	s.admin.Expect(s.t, "shoal stack rollback shop", 0, "the next commit that changes its files overwrites this change")
	s.push("unrelated", "echo again >README", "deployed")
	s.admin.Expect(s.t, "shoal git update --branch mian shop", 1, "has no branch mian", "its former settings")
	s.admin.Expect(s.t, "shoal git update --grant host:shop.test shop && shoal git inspect --pretty shop", 0, "host:shop.test", "(default)", "Last poll")
	s.serves("version 2")
	s.admin.Expect(s.t, "shoal service scale -d shop_web=2 && shoal git ls --format {{.Changed}}", 0, "revision", "scaled shop_web")
	s.admin.Expect(s.t, "shoal git sync shop", 0)
	s.serves("version 3")
}

func chartOverHTTPS(t *testing.T, s *harness.Site) {
	repo := harness.NewRepository(t)
	admin := harness.User{Host: s.Host(3), Dir: repo.Dir}
	harness.Must(t, os.CopyFS(filepath.Join(repo.Dir, "work", "chart"), os.DirFS(harness.HelloChart(t))))
	repo.Push(t, "chart", `echo '{store: false, version: 5}' >values.yaml
		mkdir -p lib/templates; echo '{apiVersion: v2, name: lib, version: 1.0.0}' >lib/Chart.yaml
		echo 'dependencies: [{name: lib, version: 1.x, repository: "file://../lib"}]' >>chart/Chart.yaml
		echo 'services: {idle: {image: "web:1", x-rout: "a.test:80", deploy: {replicas: 0}}}' >lib/templates/idle.yaml`)
	url, caFile := s.ServeTLS(t, repo.Handler(t, "a-token"))
	add := fmt.Sprintf("shoal git add --chart chart --values values.yaml --ca-file %s hello %s/shop.git ", caFile, url)

	admin.Expect(t, "shoal git add hello "+url+"/shop.git", 1, "--ca-file")
	admin.Expect(t, add, 1, "check that --secret names a token")
	admin.Expect(t, "echo a-token | shoal secret create git-token - && "+add+"--secret git-token --dry-run && ! shoal app status hello", 0, "hello_web")
	admin.Expect(t, add+"--secret git-token", 0)
	admin.Expect(t, "shoal git ls", 0, "x-rout")
	if version := s.WebVersion(t, admin.Host, "hello_web"); version != "5" {
		t.Errorf("the release has version %s", version)
	}
	admin.Expect(t, "shoal app uninstall hello && shoal git ls", 0, "paused: its stack was removed")
	repo.Push(t, "large file", `printf 'version https://git-lfs.github.com/spec/v1\noid sha256:00\n' >model
		echo 'services: {web: {image: "web:1", volumes: ["./model:/model:ro"]}}' >compose.yaml`)
	admin.Expect(t, fmt.Sprintf("shoal git rm hello && shoal git add --secret git-token --ca-file %s hello %s/shop.git", caFile, url), 1, "Git LFS")
	repo.Push(t, "submodule", `git rm -q model; mkdir model; git update-index --add --cacheinfo 160000,$(git rev-parse HEAD),model`)
	admin.Expect(t, fmt.Sprintf("shoal git add --secret git-token --ca-file %s hello %s/shop.git", caFile, url), 1, "compose.yaml:1", "submodule model")
}

// TestGitWaitsForAnImage pushes a commit before the image that it names, to a private registry.
func TestGitWaitsForAnImage(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := harness.NewRegistrySite(t, harness.FormSite(t, 1, 1))
	repo := harness.NewRepository(t)
	admin := harness.User{Host: s.Host(1), Dir: repo.Dir}
	s.Login(t, harness.RegPassword)
	pushImage := func(tag string) {
		s.DockerAs(t, "tag", harness.Image, s.Repo+tag)
		s.DockerAs(t, "push", s.Repo+tag)
	}
	pushImage(":1")
	repo.Push(t, "version 1", `printf '%s\n' services: '  web: {image: "`+s.Repo+`:1", deploy: {update_config: {monitor: 1s}}}' \
		'  old: {image: "web:1", deploy: {replicas: 0}}' >compose.yaml`)
	url, caFile := s.ServeTLS(t, repo.Handler(t, ""))
	add := fmt.Sprintf("shoal git add --registry-secret registry --interval 5s --wait-timeout 1ms --ca-file %s shop %s/shop.git", caFile, url)
	admin.Expect(t, "shoal secret create registry "+s.Home+"/config.json && "+add, 124, "whose source continues")
	harness.AwaitOutput(t, admin.Host, "git ls --format {{.Status}}", "deployed")

	commit := repo.Push(t, "version 2", `sed -i '/old:/d; s/web:1/web:2/' compose.yaml`)
	admin.Expect(t, "shoal git sync shop", 1, "is deployed again when a registry has "+s.Repo+":2")
	pushImage(":2")
	harness.AwaitOutput(t, admin.Host, "git ls --format {{.Commit}}:{{.Status}}", commit+":deployed")
	admin.Expect(t, "! shoal service inspect shop_old", 0)
}

// TestGitSourceSurvivesItsHost pushes a rename while the host of the source's task is off.
func TestGitSourceSurvivesItsHost(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := harness.FormSite(t, 3, 3)
	s.BlockClusterPort(t)
	repo := harness.NewRepository(t)
	admin := harness.User{Host: s.Host(2), Dir: repo.Dir}
	repo.Push(t, "version 1", `echo 'services: {web: {image: "web:1", environment: [VERSION=1]}}' >compose.yaml`)
	url, caFile := s.ServeTLS(t, repo.Handler(t, ""))
	admin.Expect(t, fmt.Sprintf("shoal git add --prune --interval 5s --ca-file %s shop %s/shop.git", caFile, url), 0)

	lost := sourceHost(t, s, admin)
	if lost == admin.Host {
		admin.Host = s.Host(3)
	}
	harness.Must(t, lost.PowerOff())
	commit := repo.Push(t, "rename", "sed -i 's/{web/{front/; s/VERSION=1/VERSION=2/' compose.yaml")
	s.AwaitDown(t, admin.Host, lost)
	harness.AwaitOutput(t, admin.Host, "git ls --format {{.Commit}}:{{.Status}}", commit+":deployed")
	if version := s.WebVersion(t, admin.Host, "shop_front"); version != "2" {
		t.Errorf("the stack has version %s", version)
	}
	admin.Expect(t, "! shoal service inspect shop_web && test $(shoal stack history -q shop | wc -l) = 2", 0)

	admin.Expect(t, "shoal service scale -d shoal-git-shop=0 && shoal git sync shop", 1, "shoal service scale shoal-git-shop=1")
	admin.Expect(t, "shoal service scale shoal-git-shop=1 && shoal git sync shop", 0)

	h := sourceHost(t, s, admin)
	harness.EngineDocker(t, h, "kill", "--signal", "STOP", s.ContainerOf(t, h, "shoal-git-shop"))
	const fix = "shoal service logs --tail 5 shoal-git-shop; shoal service restart shoal-git-shop"
	admin.Expect(t, "shoal git sync shop", 1, "waiting for the task of the source (running)", "has not contacted the managers", fix)
	admin.Expect(t, "shoal git ls", 0, "failing")
	awaitProblem := func(isListed bool) {
		harness.WaitFor(t, fmt.Sprint("the source to be listed as a problem: ", isListed), func() (string, bool) {
			out := admin.Expect(t, "shoal problems || true", 0)
			return out, strings.Contains(out, "no longer follows its Git repository") == isListed
		})
	}
	awaitProblem(true)
	admin.Expect(t, fix+" && shoal git sync shop", 0)
	awaitProblem(false)
}

// BenchmarkIdleGitSources reports the private memory of the largest task of 20 sources, between polls.
func BenchmarkIdleGitSources(b *testing.B) {
	const sources = 20
	s := harness.FormSite(b, 1, 1)
	repo := harness.NewRepository(b)
	admin := harness.User{Host: s.Host(1), Dir: repo.Dir}
	repo.Push(b, "idle", "echo 'services: {web: {image: \"web:1\", deploy: {replicas: 0}}}' >compose.yaml")
	url, caFile := s.ServeTLS(b, repo.Handler(b, ""))
	for i := range sources {
		admin.Expect(b, fmt.Sprintf("shoal git add -q --interval 20s --ca-file %s idle%d %s/shop.git", caFile, i, url), 0)
	}
	for b.Loop() {
		harness.Hold(b, time.Minute)
	}
	const measure = `for pid in $(pgrep -f '^/shoal git watch'); do awk '/^Private/ {n += $2} END {print n}' /proc/$pid/smaps_rollup; done | sort -n`
	sizes := strings.Fields(admin.Expect(b, measure, 0))
	if len(sizes) != sources {
		b.Fatalf("%d tasks: %v", len(sizes), sizes)
	}
	largest, err := strconv.ParseFloat(sizes[sources-1], 64)
	harness.Must(b, err)
	b.ReportMetric(largest/1024, "MiB/source")
}
