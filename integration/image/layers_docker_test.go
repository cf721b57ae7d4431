//go:build docker

package image

import (
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/containerd/errdefs"

	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/docker/imagearchive"
)

const (
	// testBallast is far more than all other traffic of a deploy.
	testBallast = 24 << 20

	lineCompose = `services:
  web:
    build: .
    environment: {SETTING: "${SETTING:-0}"}
    deploy:
      replicas: 3
      placement: {constraints: [node.hostname != h4]}
`
	// quickUpdates keeps tests short.
	quickUpdates = "      update_config: {parallelism: 0, monitor: 1ms}\n"
)

// project is an application whose image has a file with one line on top of a large base image.
type project struct {
	site    *harness.Site
	user    harness.User
	stack   string
	prelude string
}

// newProject builds the base image on h, from which the project is then deployed.
func newProject(t testing.TB, s *harness.Site, h *lab.Host, stack string, ballast int, compose string) *project {
	t.Helper()
	p := &project{site: s, user: harness.User{Host: h, Dir: t.TempDir()}, stack: stack}
	base := t.TempDir()
	noise := make([]byte, ballast)
	rand.Read(noise) // never fails
	for file, content := range map[string][]byte{
		filepath.Join(base, "ballast"):            noise,
		filepath.Join(base, "Dockerfile"):         []byte("FROM " + harness.Image + "\nCOPY ballast /\n"),
		filepath.Join(p.user.Dir, "Dockerfile"):   []byte("FROM base-" + stack + "\nCOPY line /\n"),
		filepath.Join(p.user.Dir, "compose.yaml"): []byte(compose),
	} {
		harness.Must(t, os.WriteFile(file, content, 0o600))
	}
	harness.OnHost(t, h, "DOCKER_BUILDKIT=0 docker -H unix://%s build -q -t base-%s %s", h.DockerSocket(), stack, base)
	return p
}

// useToken makes the project deploy as a pipeline does: with its own engine, and a token for its stack.
func (p *project) useToken(t testing.TB, managers ...*lab.Host) {
	t.Helper()
	token := harness.Shoal(t, p.site.Host(1), "token", "create", "-q", "--role", "deployer", "--stack", p.stack, p.stack)
	var addrs []string
	for _, h := range managers {
		addrs = append(addrs, "tcp://"+h.Addr+":"+lab.ClusterPort)
	}
	p.prelude = fmt.Sprintf(`export DOCKER_HOST=unix://%s SHOAL_TOKEN=%s; shoal() { %q -H %s "$@"; }; `,
		p.user.Host.DockerSocket(), strings.TrimSpace(token), harness.ShoalBin(t), strings.Join(addrs, ","))
}

func (p *project) run(t testing.TB, script string, want ...string) string {
	t.Helper()
	return p.user.Expect(t, p.prelude+script, 0, want...)
}

// deployment is what one deploy has cost.
type deployment struct {
	output   string
	took     time.Duration
	received int64 // bytes, by the host that received the most
	sent     int64 // bytes, by the host of the client
}

func (p *project) deploy(t testing.TB, line, setting string) (d deployment) {
	t.Helper()
	before := map[*lab.Host]traffic{}
	for _, h := range p.site.Hosts() {
		before[h] = trafficOf(t, h)
	}
	began := time.Now()
	d.output = p.run(t, fmt.Sprintf("echo %s >line; SETTING=%s shoal stack deploy %s", line, setting, p.stack))
	d.took = time.Since(began)
	for _, h := range p.site.Hosts() {
		d.received = max(d.received, trafficOf(t, h).received-before[h].received)
	}
	d.sent = trafficOf(t, p.user.Host).sent - before[p.user.Host].sent
	return d
}

// serves checks that every replica has the line.
func (p *project) serves(t testing.TB, line string) {
	t.Helper()
	for replica := 1; replica <= 3; replica++ {
		p.run(t, fmt.Sprintf("shoal exec %s_web.%d /bin/web cat /line", p.stack, replica), line)
	}
}

type traffic struct{ received, sent int64 }

func trafficOf(t testing.TB, h *lab.Host) traffic {
	t.Helper()
	fields := strings.Fields(harness.OnHost(t, h, "sed -n 's/^ *eth0://p' /proc/net/dev"))
	received, err := strconv.ParseInt(fields[0], 10, 64)
	harness.Must(t, err)
	sent, err := strconv.ParseInt(fields[8], 10, 64)
	harness.Must(t, err)
	return traffic{received, sent}
}

// changedLayersFrom deploys a changed line through a manager, and returns the second deploy.
func changedLayersFrom(t *testing.T, s *harness.Site, h *lab.Host) deployment {
	p := newProject(t, s, h, "line-"+h.Name, testBallast, lineCompose+quickUpdates)
	if first := p.deploy(t, "first", "0"); first.received < testBallast {
		t.Errorf("the first deploy sent only %d bytes to a node", first.received)
	}
	second := p.deploy(t, "second", "0")
	p.serves(t, "second")
	p.run(t, "shoal stack rollback "+p.stack)
	p.serves(t, "first")
	p.run(t, "shoal stack rm "+p.stack)
	return second
}

func changedLayers(t *testing.T, s *harness.Site) {
	if second := changedLayersFrom(t, s, s.Host(1)); second.received > testBallast/4 {
		t.Errorf("a changed line sent %d bytes to a node", second.received)
	}
}

// uploadsFrom deploys from the engine of h to a manager, with a limited token.
func uploadsFrom(t *testing.T, s *harness.Site, h, manager *lab.Host) (second deployment) {
	p := newProject(t, s, h, "ci-"+h.Name+"-"+manager.Name, testBallast, lineCompose+quickUpdates)
	p.useToken(t, manager)
	harness.Contains(t, p.deploy(t, "first", "0").output, "uploading image", "100%")
	second = p.deploy(t, "second", "0")
	p.serves(t, "second")
	unchanged := p.deploy(t, "second", "0")
	harness.Contains(t, unchanged.output, "is already in the cluster", "no changes")
	if unchanged.sent > testBallast/4 {
		t.Errorf("a deploy without changes sent %d bytes", unchanged.sent)
	}
	layersArePrivate(t, p, manager)
	p.run(t, "shoal stack rm "+p.stack)
	return second
}

func uploads(t *testing.T, s *harness.Site) {
	second := uploadsFrom(t, s, s.Host(2), s.Host(1))
	harness.Contains(t, second.output, "layers already there: 2")
	if second.sent > testBallast/4 {
		t.Errorf("a changed line made the client send %d bytes", second.sent)
	}
}

// layersArePrivate has another stack's token name the layers and the image of a project.
func layersArePrivate(t *testing.T, owner *project, manager *lab.Host) {
	engine := owner.site.Engines[owner.user.Host]
	image, err := engine.ImageInspect(t.Context(), owner.stack+"-web")
	harness.Must(t, err)
	saved, err := engine.ImageSave(t.Context(), []string{image.ID})
	harness.Must(t, err)
	defer saved.Close()
	archive, err := imagearchive.Spool(t.TempDir(), saved)
	harness.Must(t, err)
	defer archive.Close()
	partial, _ := archive.Without(len(image.RootFS.Layers))
	content, err := io.ReadAll(partial)
	harness.Must(t, err)

	other := &project{site: owner.site, user: harness.User{Host: owner.user.Host, Dir: t.TempDir()}, stack: "other-" + owner.stack}
	other.useToken(t, manager)
	harness.Must(t, os.WriteFile(filepath.Join(other.user.Dir, "partial.tar"), content, 0o600))
	post := fmt.Sprintf(`shoal ca show >ca.pem && curl -sS --cacert ca.pem -H "Authorization: Bearer $SHOAL_TOKEN" https://%s:%s/shoal/v1/images/`,
		manager.Addr, lab.ClusterPort)
	offer := func(stack string) string {
		layers := strings.Join(image.RootFS.Layers, `","`)
		return fmt.Sprintf(`offer -d '{"Name":"web","Stack":%q,"ID":%q,"Layers":["%s"]}'`, stack, image.ID, layers)
	}
	other.run(t, post+offer(other.stack), `{"Layers":0}`)
	other.run(t, post+offer(owner.stack), "may not deploy")
	other.run(t, post+"upload?name=web --data-binary @partial.tar", "lacks a layer")

	name := strings.TrimSpace(harness.Shoal(t, manager, "service", "inspect", "-f", "{{.Spec.TaskTemplate.ContainerSpec.Image}}", owner.stack+"_web"))
	create := "shoal service create -d --no-resolve-image --replicas 0 --name taken --label com.docker.stack.namespace=" + other.stack
	other.run(t, "! "+create+" "+name+" 2>&1", "requires the grant image:"+owner.stack+"-web")
}

// previewsLeaveNothing removes one of two stacks with its volumes, and waits for its images to expire.
func previewsLeaveNothing(t *testing.T, s *harness.Site) {
	const volumes = "    volumes: [\"plain:/plain\", \"claimed:/claimed\"]\nvolumes: {plain: {}, claimed: {x-claim: {per: replica}}}\n"
	for _, h := range s.Hosts() {
		harness.Must(t, h.Daemon().Stop(t.Context()))
		harness.Must(t, h.StartDaemon(t.Context(), "--image-expiry", "3s"))
	}
	s.AwaitReady(t, s.Host(1), len(s.Hosts()))
	harness.Must(t, s.LoadImage(t.Context(), lab.WebImage(harness.Image, harness.WebBin(t)))) // an earlier scenario may have removed it
	built := newProject(t, s, s.Host(1), "built", 1, lineCompose+quickUpdates)
	preview := newProject(t, s, s.Host(2), "preview", 1, lineCompose+quickUpdates+volumes)
	preview.useToken(t, s.Host(1))
	built.deploy(t, "first", "0")
	built.deploy(t, "second", "0")
	preview.deploy(t, "preview", "0")

	preview.run(t, "shoal stack rm --volumes preview", "Removing volume preview_claimed", "Removing volume preview_plain")
	if left := harness.Shoal(t, s.Host(1), "volume", "ls"); strings.Contains(left, "preview_") {
		t.Errorf("volumes of the preview are left:\n%s", left)
	}
	preview.run(t, "shoal volume ls --trash", "preview_claimed", "preview_plain")
	awaitImages(t, s, "preview-web:shoal-*")
	built.run(t, "shoal stack rollback built")
	built.serves(t, "first")

	built.run(t, "shoal stack rm built")
	awaitImages(t, s, "built-web")
	if _, err := s.Engines[s.Host(1)].ImageInspect(t.Context(), "base-built"); errdefs.IsNotFound(err) {
		t.Error("the user's base image was removed")
	}
}

// awaitImages waits until no engine has an image with a name that matches.
func awaitImages(t *testing.T, s *harness.Site, pattern string) {
	for _, h := range s.Hosts() {
		harness.WaitFor(t, "the expiry of "+pattern+" on "+h.Name, func() (string, bool) {
			left := harness.EngineImages(t, h, "-q", pattern)
			return left, left == ""
		})
	}
}
