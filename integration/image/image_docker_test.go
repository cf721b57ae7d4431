//go:build docker

package image

import (
	"crypto/rand"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"
	"golang.org/x/sync/errgroup"

	"shoal/api/stackspec"
	"shoal/cli/load/build"
	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

// buildOn builds an image on a host, as a stack's build section has it built,
// from the sample program and some bytes of ballast, and returns a service that
// runs it on every node but those that keep it away.
func buildOn(t testing.TB, s *harness.Site, h *lab.Host, name string, ballast int, constraints ...string) stackspec.Service {
	t.Helper()
	dir := t.TempDir()
	program, err := os.ReadFile(harness.WebBin(t))
	harness.Must(t, err)
	harness.Must(t, os.WriteFile(filepath.Join(dir, "web"), program, 0o755)) //nolint:gosec // a program
	noise := make([]byte, ballast)
	rand.Read(noise) // never fails
	harness.Must(t, os.WriteFile(filepath.Join(dir, "ballast"), noise, 0o600))
	harness.Must(t, os.WriteFile(filepath.Join(dir, ".dockerignore"), []byte("left-out\n"), 0o600))

	service := stackspec.Service{ServiceSpec: harness.Spec(name, 0)}
	service.TaskTemplate.ContainerSpec.Image = name
	service.TaskTemplate.ContainerSpec.Command = []string{"/bin/web"}
	service.TaskTemplate.Placement = &swarm.Placement{Constraints: constraints}
	service.Mode = swarm.ServiceMode{Global: &swarm.GlobalService{}}
	stack := stackspec.Spec{Services: []stackspec.Service{service}}
	b := build.Builder{Client: s.API[h], Progress: t.Output()}
	harness.Must(t, b.Run(t.Context(), []build.Image{{
		Service: name, Name: name, Context: dir, Inline: "FROM scratch\nARG TO=/bin/\nCOPY web ${TO}\nCOPY ballast /\n", Labels: map[string]string{"built": "yes"},
	}}, &stack))
	return stack.Services[0]
}

// shopOfOneImage is a compose file; its release goes into the image.
const shopOfOneImage = `services:
  web:
    build:
      context: .
      dockerfile_inline: |
        FROM scratch
        COPY web /bin/
        CMD ["/bin/web"]
      labels: {release: "%s"}
    deploy: {mode: global}
`

// What is built on one host runs on all, without any registry: also on one that
// comes when the host where it was built is gone.
func TestBuiltImageReachesRealEngines(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := harness.NewSite(t, 4)
	first, second, late := s.Host(1), s.Host(2), s.Host(4)
	for _, h := range s.Hosts() {
		harness.Must(t, h.StartDaemon(t.Context()))
	}
	harness.Must(t, s.InitCluster(t.Context(), first, "--advertise-addr", first.Addr))
	join := func(h, via *lab.Host, role string) {
		t.Helper()
		harness.Shoal(t, h, "join", "--token", harness.Shoal(t, via, "join-token", "-q", role), "--advertise-addr", h.Addr, net.JoinHostPort(via.Addr, lab.ClusterPort))
	}
	join(second, first, "manager")
	join(s.Host(3), first, "manager")
	s.AwaitReady(t, first, 3)

	dir := t.TempDir()
	program, err := os.ReadFile(harness.WebBin(t))
	harness.Must(t, err)
	harness.Must(t, os.WriteFile(filepath.Join(dir, "web"), program, 0o755)) //nolint:gosec // a program
	deploy := func(release string) {
		t.Helper()
		file := filepath.Join(dir, "compose.yaml")
		harness.Must(t, os.WriteFile(file, fmt.Appendf(nil, shopOfOneImage, release), 0o600))
		harness.Shoal(t, first, "stack", "deploy", "-q", "-c", file, "shop")
		want := s.Converged(t, first, "shop_web", 3)[0]
		for _, h := range s.Hosts()[:3] {
			img, err := s.Engines[h].ImageInspect(t.Context(), want.Spec.ContainerSpec.Image)
			if err != nil || img.Config.Labels["release"] != release {
				t.Errorf("%s has %s %v, %v; want release %s", h.Name, img.ID, img.Config, err, release)
			}
		}
	}
	deploy("1")
	deploy("2") // another image under the same name
	before := s.Converged(t, first, "shop_web", 3)
	deploy("2")
	if after := s.Converged(t, first, "shop_web", 3); !slices.EqualFunc(before, after, func(a, b swarm.Task) bool { return a.ID == b.ID }) {
		t.Error("a deploy that built the same image has replaced tasks")
	}

	harness.Must(t, first.PowerOff())
	s.AwaitDown(t, second, first)
	join(late, second, "worker")
	harness.WaitFor(t, "the late host to run it", func() (string, bool) {
		running, err := s.Running(t, "shop_web", late)
		return fmt.Sprint(running, err), err == nil && len(running) == 1
	})
}

// BenchmarkCarryImage takes the time from a service to its image running on four
// hosts, and that of docker save and load to them by hand, through pipes on this
// machine: one after the other, and at once.
func BenchmarkCarryImage(b *testing.B) {
	const size = 50 << 20
	s := harness.FormSite(b, 5, 1)
	first := s.Host(1)
	for round := range 3 {
		name := fmt.Sprint("big", round)
		service := buildOn(b, s, first, name, size, "node.role==worker")
		start := time.Now()
		harness.Post(b, s.API[first], "/services/create", service)
		s.Converged(b, first, name, 4)
		b.Logf("shoal, %d MiB to 4 hosts, running: %s", size>>20, time.Since(start).Round(time.Millisecond))
		for line := range strings.SplitSeq(first.Daemon().Log(20000), "\n") {
			if strings.Contains(line, "image transferred") && strings.Contains(line, service.Run.ImageID) {
				b.Log(line)
			}
		}
	}
	for _, atOnce := range []int{1, 4} {
		name := fmt.Sprint("hand", atOnce)
		buildOn(b, s, first, name, size)
		start := time.Now()
		var g errgroup.Group
		g.SetLimit(atOnce)
		for _, h := range s.Hosts()[1:] {
			g.Go(func() error {
				_, err := first.Run(b.Context(), "sh", "-c", fmt.Sprintf("docker -H unix://%s save %s | docker -H unix://%s load", first.DockerSocket(), name, h.DockerSocket()))
				return err
			})
		}
		harness.Must(b, g.Wait())
		b.Logf("docker save | docker load, %d at once: %s", atOnce, time.Since(start).Round(time.Millisecond))
	}
	b.ReportMetric(0, "ns/op")
}
