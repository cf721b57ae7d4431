//go:build docker

package image

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types"

	"shoal/api/notify"
	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/integration/lab/debian"
	"shoal/internal/test/tiertest"
)

// builtProject has a service with a variable in its base image, and one with a secret.
const builtProject = `mkdir web api
echo 1 >web/index.html; echo 1 >api/index.html; echo notes | tee web/.dockerignore >api/.dockerignore; echo token-of-shop >token
printf 'ARG TAG=base\nFROM %[1]s:${TAG}\nCOPY index.html /www/\n' >web/Dockerfile
printf 'FROM %[1]s:base\nRUN --mount=type=secret,id=token cp /run/secrets/token /token\nCOPY index.html /www/\n' >api/Dockerfile
cat >compose.yaml <<END
x-app: &app
  command: [httpd, -f, -p, "8080", -h, /www]
  init: true
  deploy:
    update_config: {monitor: 100ms}
    rollback_config: {monitor: 100ms}
    placement: {constraints: [node.role == manager]}
services:
  web:
    <<: *app
    build: web
  api:
    <<: *app
    build: {context: api, secrets: [token]}
secrets:
  token: {file: token}
END`

// builderSite has a manager that runs the tasks, two builders, a Git server and a private registry with the base image.
type builderSite struct {
	*harness.RegistrySite
	repo    harness.Repository
	admin   harness.User
	webhook *harness.Webhook
	source  string // the last arguments of git add
}

func TestBuilders(t *testing.T) {
	t.Parallel()
	s := newBuilderSite(t, harness.FormSite(t, 3, 1, lab.HostConfig{Engine: "newest"}, lab.HostConfig{Engine: "newest"}, lab.HostConfig{Engine: "newest"}))
	for _, step := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"AddSource", s.addSource},
		{"OnlyChangedInputs", s.buildOnlyChanges},
		{"BrokenDockerfile", s.breakAndRepair},
		{"DeployerWithoutDocker", s.deployWithoutDocker},
		{"NewBaseImage", s.patchBase},
		{"OneMessage", s.countMessages},
		{"CrashingCommit", s.crashAndRevert},
		{"BuilderLost", s.loseBuilder},
	} {
		if !t.Run(step.name, step.run) {
			return
		}
	}
}

func newBuilderSite(t testing.TB, site *harness.Site) *builderSite {
	t.Helper()
	s := &builderSite{RegistrySite: harness.NewRegistrySite(t, site), repo: harness.NewRepository(t), webhook: site.StartWebhook(t)}
	s.admin = harness.User{Host: s.Host(1), Dir: s.repo.Dir}
	s.webhook.Add(t, s.Host(1), "--delay", "1s")
	harness.Available(t, s.LoadDebianImages(t.Context(), debian.RootFS{Name: "busybox"}))
	s.Login(t, harness.RegPassword)
	s.pushBase(t, "first")
	s.admin.Expect(t, fmt.Sprintf("echo %s | shoal registry login -u %s %s", harness.RegPassword, harness.RegUser, s.Registry.Addr), 0)
	for _, h := range s.Hosts()[1:] {
		s.admin.Expect(t, "shoal node update --label-add shoal.builder=true "+h.Name, 0)
	}
	s.repo.Push(t, "first", fmt.Sprintf(builtProject, s.Repo))
	url, caFile := s.ServeTLS(t, s.repo.Handler(t, ""))
	s.source = fmt.Sprintf("--ca-file %s shop %s/shop.git", caFile, url)
	return s
}

// pushBase moves the tag of the base image to one that has the text in /base.
func (s *builderSite) pushBase(t testing.TB, text string) {
	t.Helper()
	base := s.Repo + ":base"
	_, err := s.As(t, "FROM lab/busybox:debian\nRUN echo "+text+" >/base", "env", "DOCKER_BUILDKIT=0", "docker", "-H", "unix://"+s.Host(1).DockerSocket(), "build", "-t", base, "-")
	harness.Must(t, err)
	s.DockerAs(t, "push", "-q", base)
	s.DockerAs(t, "rmi", base)
}

func (s *builderSite) log(t *testing.T) string {
	t.Helper()
	return s.admin.Expect(t, "shoal service logs --raw shoal-git-shop", 0)
}

// sync pushes a commit, and returns what the source has logged of it.
func (s *builderSite) sync(t *testing.T, script string) string {
	t.Helper()
	commit := s.repo.Push(t, "change", script)
	s.admin.Expect(t, "shoal git sync shop", 0, "deployed commit "+commit)
	_, log, _ := strings.Cut(s.log(t), "deploying commit "+commit)
	return log
}

func (s *builderSite) has(t *testing.T, service, file, want string) {
	t.Helper()
	if got := strings.TrimSpace(s.admin.Expect(t, "shoal exec "+service+" cat "+file, 0)); got != want {
		t.Errorf("%s of %s is %q, want %q", file, service, got, want)
	}
}

// builder returns the node of the source's last build.
func (s *builderSite) builder(t *testing.T) *lab.Host {
	t.Helper()
	log := s.log(t)
	return s.ByName(strings.Fields(log[strings.LastIndex(log, "on node "):])[2])
}

func (s *builderSite) addSource(t *testing.T) {
	s.admin.Expect(t, "shoal git add "+s.source, 1, "compose.yaml:", "--grant build")
	s.admin.Expect(t, "shoal git add --interval 5s --grant build "+s.source, 0, "deployed commit")
	s.has(t, "shop_web", "/www/index.html", "1")
	s.has(t, "shop_api", "/token", "token-of-shop")
	for _, h := range s.Hosts() {
		usage, err := s.Engines[h].DiskUsage(t.Context(), types.DiskUsageOptions{Types: []types.DiskUsageObject{types.BuildCacheObject}})
		harness.Must(t, err)
		hasBuilt := len(usage.BuildCache) > 0
		if hasBuilt != (h == s.builder(t)) || hasBuilt && h == s.Host(1) {
			t.Errorf("%s has a build cache: %t; the builder is %s", h.Name, hasBuilt, s.builder(t).Name)
		}
	}
	for _, service := range []string{"shop_web", "shop_api"} {
		s.admin.Expect(t, `shoal service inspect -f '{{index .Spec.Labels "shoal.build.bases"}}' `+service, 0, s.Repo+":base@sha256:")
	}
}

// crashAndRevert checks that the advice for a built image mentions no registry.
func (s *builderSite) crashAndRevert(t *testing.T) {
	tiertest.FullOnly(t)
	s.repo.Push(t, "crash", `echo 'ENTRYPOINT ["false"]' >>web/Dockerfile`)
	advice := s.admin.Expect(t, "shoal git sync shop", 1, "automatic rollback to revision")
	harness.AwaitOutput(t, s.Host(1), "status shop", "then push a correction")
	advice += s.admin.Expect(t, "shoal git ls 2>&1 && shoal status shop", 0)
	if strings.Contains(advice, "when a registry has") || strings.Contains(advice, "missing image") {
		t.Errorf("the advice is about a missing image:\n%s", advice)
	}
	s.sync(t, "sed -i /ENTRYPOINT/d web/Dockerfile")
}

func (s *builderSite) buildOnlyChanges(t *testing.T) {
	api := s.ContainerOf(t, s.Host(1), "shop_api")
	ignored := s.repo.Push(t, "notes", "echo text | tee web/notes >api/notes")
	harness.AwaitOutput(t, s.Host(1), "service logs shoal-git-shop", ignored+" changes no file")
	log := s.sync(t, "echo 2 >web/index.html")
	harness.Contains(t, log, "web: building image", "api: image shop-api is up to date")
	s.has(t, "shop_web", "/www/index.html", "2")
	if s.ContainerOf(t, s.Host(1), "shop_api") != api {
		t.Error("a change of web restarted api")
	}
}

// messagesOf returns the statuses and the causes that a webhook has got for a kind of problem.
func messagesOf(webhook *harness.Webhook, kind notify.Kind) (statuses []notify.Status, causes string) {
	var seen []string
	for _, m := range webhook.Messages() {
		for _, p := range m.Data.Problems {
			if p.Kind == kind && !slices.Contains(seen, m.ID) {
				statuses = append(statuses, p.Status)
				causes += p.Cause
			}
		}
		seen = append(seen, m.ID)
	}
	return statuses, causes
}

func (s *builderSite) breakAndRepair(t *testing.T) {
	s.repo.Push(t, "broken", `echo 'RUN --mount=type=secret,id=token cat /run/secrets/token; seq 1000 1100; cat /run/secrets/token; exit 3' >>api/Dockerfile`)
	var cause string
	harness.WaitFor(t, "a message", func() (_ string, ok bool) {
		_, cause = messagesOf(s.webhook, notify.DeployFailed)
		return cause, cause != ""
	})
	harness.Contains(t, cause, "build of service api", "1100", "[redacted]")
	if strings.Contains(cause, "token-of-shop") {
		t.Errorf("the message has the secret: %s", cause)
	}
	unrelated := s.repo.Push(t, "notes", "echo more >api/notes")
	harness.AwaitOutput(t, s.Host(1), "service logs shoal-git-shop", unrelated+" changes nothing about the build")
	s.sync(t, `sed -i '$d' api/Dockerfile; echo 3 >api/index.html`)
	s.has(t, "shop_api", "/www/index.html", "3")
}

// deployWithoutDocker builds the same Dockerfile for another stack, which must not get the step with the shop's secret from the cache.
func (s *builderSite) deployWithoutDocker(t *testing.T) {
	other := harness.Others(s.Hosts()[1:], s.builder(t))[0]
	s.admin.Expect(t, "shoal node update --label-rm shoal.builder "+other.Name, 0)
	defer s.admin.Expect(t, "shoal node update --label-add shoal.builder=true "+other.Name, 0)
	token := strings.TrimSpace(s.admin.Expect(t, "shoal token create -q --role deployer --stack blog --grant build blog", 0))
	deploy := fmt.Sprintf("cd blog && DOCKER_HOST=unix:///nowhere SHOAL_TOKEN=%s %q -H tcp://%s deploy blog", token, s.Bin, harness.At(s.Host(1).Addr, 2377))
	s.admin.Expect(t, "cp -r work blog; echo token-of-blog >blog/token; "+deploy, 0, "on node "+s.builder(t).Name)
	s.has(t, "blog_api", "/token", "token-of-blog")
	s.admin.Expect(t, deploy, 0, "image blog-web is up to date", "no changes")
	s.admin.Expect(t, "sed -i 's/build: web/build: {context: web, network: host}/' blog/compose.yaml; echo 4 >blog/web/index.html; "+deploy, 1, "grant engine")
	s.admin.Expect(t, "cp work/compose.yaml blog; echo FROM shop-api >blog/web/Dockerfile; "+deploy, 1, "requires the grant image:shop-api")
	onbuild := fmt.Sprintf(`printf 'FROM %s:base AS base\nONBUILD COPY --from=%%s /base /taken\nFROM base\nCOPY index.html /www/\n' >blog/web/Dockerfile; `, s.Repo)
	foreign := strings.TrimSpace(s.admin.Expect(t, "shoal service inspect -f {{.Spec.TaskTemplate.ContainerSpec.Image}} shop_api", 0))
	s.admin.Expect(t, fmt.Sprintf(onbuild, foreign)+deploy, 1, "requires the grant image:shop-api")
	s.admin.Expect(t, fmt.Sprintf(onbuild, s.Repo+":base")+deploy, 0)
	s.has(t, "blog_web", "/taken", "first")
	s.admin.Expect(t, "shoal stack rm blog", 0)
}

// patchBase also checks that a later commit keeps the patch, although BuildKit has not stored it under its tag.
func (s *builderSite) patchBase(t *testing.T) {
	s.admin.Expect(t, "shoal image ls shop", 0, "FROM "+s.Repo+":base", "current")
	s.pushBase(t, "patched")
	harness.AwaitOutput(t, s.Host(1), "image ls shop", "new image")
	s.admin.Expect(t, "shoal git sync --pull shop", 0)
	s.sync(t, "echo 5 | tee web/index.html >api/index.html")
	s.has(t, "shop_web", "/base", "patched")
	s.has(t, "shop_api", "/base", "patched")

	s.sync(t, `sed -i 's/^  init: true/&\n  x-image-update: auto\n  healthcheck: {test: [CMD, "true"], interval: 1s}/' compose.yaml
		sed -i 's|^services:|&\n  idle: {image: "`+s.Repo+`:base", deploy: {replicas: 0}}|' compose.yaml`)
	idle, _ := pinnedImage(t, s.RegistrySite, "shop_idle")
	s.pushBase(t, "automatic")
	harness.WaitFor(t, "the rebuild", func() (string, bool) {
		out := s.admin.Expect(t, "shoal image ls shop; shoal git ls", 0)
		return out, strings.Count(out, "current") == 2 && strings.Contains(out, "deployed")
	})
	s.has(t, "shop_api", "/base", "automatic")
	s.admin.Expect(t, "shoal stack history --format {{.Message}} shop", 0, "with the new base image")
	if now, _ := pinnedImage(t, s.RegistrySite, "shop_idle"); now != idle {
		t.Errorf("the update of a base image has changed the image of another service to %s", now)
	}
}

// countMessages comes later than the repair, because the message of a resolution waits for half a minute.
func (s *builderSite) countMessages(t *testing.T) {
	harness.WaitFor(t, "one failure and its end", func() (string, bool) {
		got, _ := messagesOf(s.webhook, notify.DeployFailed)
		return fmt.Sprint(got), slices.Equal(got, []notify.Status{notify.Firing, notify.Resolved})
	})
}

// loseBuilder powers the builder off during a build. Its successor has no earlier image.
func (s *builderSite) loseBuilder(t *testing.T) {
	tiertest.FullOnly(t)
	first := s.builder(t)
	revisions := func() int { return len(strings.Fields(s.admin.Expect(t, "shoal stack history -q shop", 0))) }
	before := revisions()
	commit := s.repo.Push(t, "slow", `echo 6 >web/index.html; echo 'RUN sleep 3' >>web/Dockerfile`)
	harness.WaitFor(t, "the slow step", func() (string, bool) {
		log := s.log(t)
		return log, strings.Contains(log, "RUN sleep 3")
	})
	harness.Must(t, first.PowerOff())
	harness.AwaitOutput(t, s.Host(1), "git ls --format {{.Commit}}:{{.Status}}", commit+":deployed")
	s.has(t, "shop_web", "/www/index.html", "6")
	if second := s.builder(t); second == first || revisions() != before+1 {
		t.Errorf("built on %s after the loss of %s, with %d new revisions", second.Name, first.Name, revisions()-before)
	}

	harness.Must(t, s.builder(t).PowerOff())
	s.admin.Expect(t, "shoal service scale shop_web=2 && shoal stack rollback shop", 0)
	s.has(t, "shop_web", "/www/index.html", "5")
	s.AwaitDown(t, s.Host(1), s.builder(t))
	s.repo.Push(t, "no builder", "echo 7 >web/index.html")
	s.admin.Expect(t, "shoal git sync shop", 1, "no builder", "h2 is down", "h3 is down")
}

// BenchmarkGitSync deploys one changed line from a Git source, and with shoal deploy. Both build on the same node.
func BenchmarkGitSync(b *testing.B) {
	s := newBuilderSite(b, harness.FormSite(b, 2, 1, lab.HostConfig{Engine: "newest"}, lab.HostConfig{Engine: "newest"}))
	s.repo.Push(b, "defaults", "sed -i /monitor/d compose.yaml")
	s.admin.Expect(b, "shoal git add --interval 1h --grant build "+s.source+" && cd work && shoal deploy direct", 0)
	way := func(name, command string) harness.Way {
		return harness.Way{Name: name, Measure: func(string) float64 {
			s.repo.Push(b, "line", "echo "+rand.Text()+" >web/index.html")
			began := time.Now()
			s.admin.Expect(b, command, 0)
			return harness.Milliseconds(time.Since(began))
		}}
	}
	times := harness.Interleave(b, 0, way("sync", "shoal git sync shop"), way("deploy", "cd work && shoal deploy direct"))
	times.Report(b, 1, "ms")
	b.ReportMetric(times.Ratio("sync", "deploy"), "ratio")
}
