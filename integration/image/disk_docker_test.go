//go:build docker

package image

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"shoal/api/usage"
	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/integration/lab/debian"
	"shoal/internal/test/tiertest"
)

// TestDiskSpace runs on two managers with small disks, one for each image store.
func TestDiskSpace(t *testing.T) {
	t.Parallel()
	plainHTTP := []string{"--insecure-registry=0.0.0.0/0"}
	s := harness.NewSite(t, 2, lab.HostConfig{EngineArgs: plainHTTP}, lab.HostConfig{Engine: "newest", ContainerdStore: true, EngineArgs: plainHTTP})
	for _, h := range s.Hosts() {
		harness.Must(t, h.StopEngine(t.Context()))
		harness.OnHost(t, h, "cd %s && truncate -s 1G disk && mkfs.ext4 -q -m 0 disk && mount -o loop disk docker", h.Dir)
		harness.Must(t, h.StartEngine(t.Context()))
	}
	harness.Must(t, s.LoadImage(t.Context(), lab.WebImage(harness.Image, harness.WebBin(t))))
	harness.Must(t, s.FormShoal(t.Context(), 2))
	s.AwaitReady(t, s.Host(1), 2)
	t.Run("Prune", func(t *testing.T) { rollbackAfterPrune(t, s) })
	t.Run("Builds", func(t *testing.T) {
		tiertest.FullOnly(t)
		harness.Available(t, s.LoadDebianImages(t.Context(), debian.Redis()))
		for store, h := range map[string]*lab.Host{"classic": s.Host(1), "containerd": s.Host(2)} {
			t.Run(store, func(t *testing.T) {
				t.Parallel()
				manyBuilds(t, s, h)
			})
		}
	})
}

// rollbackAfterPrune has each node build, copy and pull images, and then lose all that has no tag.
func rollbackAfterPrune(t *testing.T, s *harness.Site) {
	const compose = "services:\n  web:\n    build: .\n    deploy:\n      mode: global\n" + quickUpdates
	h1 := harness.User{Host: s.Host(1), Dir: t.TempDir()}
	registry := startStandIn(t, s)
	h1.Expect(t, "shoal service create -q --name pulled --mode global --update-monitor 1ms "+registry.addr+"/app:1", 0)
	h1.Expect(t, "shoal service inspect pulled", 0, "/app:1@sha256:")
	h1.Expect(t, "shoal service update -q --no-resolve-image --image "+harness.Image+" pulled", 0)
	var projects []*project
	for _, h := range s.Hosts() {
		p := newProject(t, s, h, "pruned-"+h.Name, 1, compose)
		for _, line := range []string{"first", "second", "third"} {
			p.deploy(t, line, "0")
		}
		projects = append(projects, p)
	}
	images := map[*lab.Host]string{}
	for _, h := range s.Hosts() {
		images[h] = harness.OnHost(t, h, "docker -H unix://%s images -q | sort -u", h.DockerSocket())
		harness.EngineDocker(t, h, "system", "prune", "-f")
		if left := harness.OnHost(t, h, "docker -H unix://%s images -q | sort -u", h.DockerSocket()); left != images[h] {
			t.Errorf("%s had the images\n%s\nand has\n%s", h.Name, images[h], left)
		}
	}
	registry.limited.Store(new("HEAD manifests,GET manifests,GET blobs"))
	h1.Expect(t, "shoal service rollback -q pulled && shoal service rm pulled", 0)
	for _, p := range projects {
		p.run(t, "shoal stack rollback --to 1 "+p.stack)
		p.run(t, "shoal exec "+p.stack+"_web /bin/web cat /line", "first")
		lostImage(t, p)
		p.run(t, "shoal stack rm "+p.stack)
	}
}

// lostImage removes the image of revision 3, the previous one, from one node after the other.
func lostImage(t *testing.T, p *project) {
	var revisions []struct{ Run struct{ ImageID string } }
	harness.Must(t, json.Unmarshal([]byte(p.run(t, "shoal service history -o json "+p.stack+"_web")), &revisions))
	id := revisions[1].Run.ImageID
	builder := p.user.Host
	harness.EngineDocker(t, builder, "rmi", "-f", id)
	if history := p.run(t, "shoal stack history "+p.stack); strings.Contains(history, "no image") {
		t.Errorf("although a copy is left:\n%s", history)
	}
	other := harness.Others(p.site.Hosts(), builder)[0]
	harness.EngineDocker(t, other, "rmi", "shoal.invalid/built:"+strings.TrimPrefix(id, "sha256:"))
	for _, kind := range []string{"stack", "service"} {
		name := map[string]string{"stack": p.stack, "service": p.stack + "_web"}[kind]
		if marked := p.run(t, fmt.Sprintf("shoal %s history %s 2>/dev/null | grep 'no image' | cut -d ' ' -f 1", kind, name)); marked != "3\n" {
			t.Errorf("the %s history marks revisions %q", kind, marked)
		}
		p.user.Expect(t, fmt.Sprintf("shoal %s rollback --to 3 %s", kind, name), 1,
			"no node has the image that was built for "+p.stack+"_web", fmt.Sprintf("shoal %s history %s", kind, name))
	}
	p.user.Expect(t, "shoal service update --rollback "+p.stack+"_web", 1, "revision 3 of service")
}

const (
	buildBytes   = 16 << 20
	smallCompose = `services:
  web:
    build: .
    deploy:
      placement: {constraints: [node.hostname == HOST]}
` + quickUpdates + `  db:
    image: lab/redis:debian
    entrypoint: [redis-server, --protected-mode, "no", --dir, /data, --appendonly, "yes", --appendfsync, always]
    volumes: ["data:/data"]
    deploy: {placement: {constraints: [node.hostname == HOST]}, restart_policy: {condition: none}}
  writer:
    image: lab/redis:debian
    entrypoint: [redis-cli, -h, db, -r, "-1", -i, "0.05", append, log, ROW]
    depends_on: [db]
    deploy: {placement: {constraints: [node.hostname == HOST]}}
volumes: {data: {}}
`
)

// manyBuilds deploys more images than the disk of h has room for, with both builders. They run
// beside a database that stops at its first failed write.
func manyBuilds(t *testing.T, s *harness.Site, h *lab.Host) {
	builds := 7
	if tiertest.Full() {
		builds = 50
	}
	compose := strings.NewReplacer("HOST", h.Name, "ROW", strings.Repeat("x", 1000)).Replace(smallCompose)
	p := newProject(t, s, h, "small-"+h.Name, 1, compose)
	deploy := func(build int, lastStep string, code int) {
		dockerfile := "FROM base-" + p.stack + "\nCOPY noise /\n" + lastStep + "\n"
		harness.Must(t, os.WriteFile(filepath.Join(p.user.Dir, "Dockerfile"), []byte(dockerfile), 0o600))
		const script = "head -c %d /dev/urandom >noise; echo build-%d >line; DOCKER_BUILDKIT=%d shoal stack deploy -q %s"
		p.user.Expect(t, fmt.Sprintf(script, buildBytes, build, build%2, p.stack), code)
	}
	users := buildAsUser(t, s.Engines[h])
	written := 0
	for build := 1; build <= builds; build++ {
		before := freeBytes(t, h)
		if build > 2 && build%5 < 2 { // with each builder
			deploy(build, `RUN ["/bin/web", "exit", "1"]`, 1)
		}
		deploy(build, "COPY line /", 0)
		if build == 2 { // leave room for two more
			disk := spaceOf(t, p).Disks[0]
			spare := (before - disk.Free) * 5 / 2
			harness.OnHost(t, h, "fallocate -l %d %s/docker/ballast", disk.Free-disk.Total*15/100-spare, h.Dir)
		}
		harness.WaitFor(t, "another write", func() (string, bool) {
			out := p.run(t, "shoal exec "+p.stack+"_db redis-cli strlen log")
			length, _ := strconv.Atoi(strings.TrimSpace(out))
			hasGrown := length > written
			written = max(written, length)
			return out, hasGrown
		})
	}
	harness.WaitFor(t, "15% of free space", func() (string, bool) {
		disk := spaceOf(t, p).Disks[0]
		return fmt.Sprint(disk), disk.Free >= disk.Total/100*15
	})
	t.Log(p.run(t, "shoal node df; shoal stack history "+p.stack, "BUILD CACHE", "no image"))
	space := spaceOf(t, p)
	if space.ImagesInUse < buildBytes || space.ImagesKept < buildBytes || space.Volumes < int64(written) {
		t.Errorf("with %d bytes in the database: %+v", written, space)
	}
	fillDisk(t, p, users)
	p.user.Expect(t, fmt.Sprintf("shoal stack rollback --to %d %s", builds-2, p.stack), 1, "cannot be restored")
	p.run(t, "shoal stack rollback "+p.stack)
	p.run(t, "shoal exec "+p.stack+"_web /bin/web cat /line", fmt.Sprintf("build-%d", builds-1))
}

// fillDisk keeps space low until the node has freed all that it may, which includes none of the user's IDs.
func fillDisk(t *testing.T, p *project, users []string) {
	const leftBytes = 30 << 20
	h := p.user.Host
	harness.WaitFor(t, "only the current and the previous image", func() (string, bool) {
		if surplus := freeBytes(t, h) - leftBytes; surplus > 0 {
			harness.OnHost(t, h, "fallocate -l %d $(mktemp -p %s/docker)", surplus, h.Dir)
		}
		space := spaceOf(t, p)
		images := strings.Fields(harness.EngineImages(t, h, "-q", p.stack+"-web:shoal-*"))
		return fmt.Sprintf("%v %+v", images, space), len(images) == 2 && space.BuildCache == 0
	})
	contents := engineContents(t, p.site.Engines[h])
	for _, id := range users {
		if !slices.Contains(contents, id) {
			t.Errorf("the user's image or cache record %s was removed", id)
		}
	}
	left := harness.EngineImages(t, h, "--format", "{{.Repository}}")
	harness.Contains(t, left, "base-"+p.stack)
	other := harness.Others(p.site.Hosts(), h)[0]
	for _, unused := range []string{"/app", "pruned-" + other.Name + "-web", "shoal.invalid/built"} { // pulled and copied earlier
		if strings.Contains(left, unused) {
			t.Errorf("the unused image %s is left:\n%s", unused, left)
		}
	}
}

func freeBytes(t *testing.T, h *lab.Host) int64 {
	t.Helper()
	free, err := strconv.ParseInt(strings.TrimSpace(harness.OnHost(t, h, "df -B 1 --output=avail %s/docker | tail -n 1", h.Dir)), 10, 64)
	harness.Must(t, err)
	return free
}

func spaceOf(t *testing.T, p *project) usage.Space {
	t.Helper()
	var nodes []usage.NodeSpace
	out := p.run(t, "shoal node df -o json "+p.user.Host.Name)
	if err := json.Unmarshal([]byte(out), &nodes); err != nil || len(nodes) != 1 || nodes[0].Space == nil {
		t.Fatalf("node df: %v\n%s", err, out)
	}
	return *nodes[0].Space
}
