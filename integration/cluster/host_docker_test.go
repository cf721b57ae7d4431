//go:build docker

package cluster

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"shoal/api/runspec"
	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/host/hostinfo"
	"shoal/internal/test/tiertest"
)

// TestHostCare covers what keeps hosts running unattended, on three managers. The engine of h3 limits logs itself.
func TestHostCare(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := harness.FormSite(t, 3, 3, lab.HostConfig{}, lab.HostConfig{}, lab.HostConfig{EngineArgs: []string{"--log-opt", "max-size=7m"}})
	s.Alone(t, "defaults", containerDefaults)
	s.Alone(t, "rotation", followRotation)
	s.Alone(t, "images", collectImages)
	s.Alone(t, "restart", announcedRestart)
	s.Alone(t, "maintain", maintainHosts)
	s.Alone(t, "resume", resumeMaintenance)
}

func containerDefaults(t *testing.T, s *harness.Site) {
	s.RunService(t, s.Host(1), "h1", "")
	s.RunService(t, s.Host(2), "h2", "--oom-score-adj 7 --log-driver json-file --log-opt max-size=1m")
	s.RunService(t, s.Host(3), "h3", "")
	for i, want := range []string{"500 map[max-file:3 max-size:20m]", "7 map[max-size:1m]", "500 map[max-size:7m]"} {
		const format = "{{.HostConfig.OomScoreAdj}} {{.HostConfig.LogConfig.Config}}"
		h := s.Host(i + 1)
		harness.Contains(t, harness.EngineDocker(t, h, "inspect", "-f", format, s.ContainerOf(t, h, h.Name)), want)
	}
	if out := harness.Shoal(t, s.Host(1), "node", "top", "--format", "{{.HostMemory}} {{.Disk}}"); strings.Count(out, "%") != 6 {
		t.Errorf("node top: %s", out)
	}
}

func followRotation(t *testing.T, s *harness.Site) {
	h := s.Host(2)
	s.RunService(t, h, "talk", "")
	id := s.ContainerOf(t, h, "talk")
	via := s.Host(1)
	follow, err := via.Start(t.Context(), "follow", harness.ShoalBin(t), "-H", "unix://"+via.ShoalSocket(), "logs", "-f", "talk")
	harness.Must(t, err)
	defer func() { harness.Must(t, follow.Kill9()) }()
	pid := harness.EngineDocker(t, h, "inspect", "-f", "{{.State.Pid}}", id)
	for round := 1; round <= 3; round++ { // 8 MB each
		harness.OnHost(t, h, "seq -f '%%08000g.end' %d %d >/proc/%s/fd/1", round*1000-999, round*1000, pid)
		harness.WaitFor(t, "all lines", func() (string, bool) {
			text, err := os.ReadFile(follow.LogPath())
			lines := map[string]bool{} // Engine 20.10 may repeat the first lines of a new file
			for line := range strings.Lines(string(text)) {
				if strings.HasSuffix(line, ".end\n") {
					lines[line] = true
				}
			}
			return fmt.Sprint(len(lines), err), len(lines) == round*1000
		})
	}
	harness.OnHost(t, h, "test -s %s.1", harness.EngineDocker(t, h, "inspect", "-f", "{{.LogPath}}", id))
}

// collectImages gives h2 pulled images (old, kept), copied ones (spare, last) and one that the user pulled (own).
func collectImages(t *testing.T, site *harness.Site) {
	s, h1, h2 := harness.NewRegistrySite(t, site), site.Host(1), site.Host(2)
	s.Login(t, harness.RegPassword)
	ids := map[string]string{}
	for _, name := range []string{"own", "kept", "last", "spare", "old"} {
		ids[name] = runImage(t, s, name)
	}
	harness.Shoal(t, h1, "service", "scale", "-d", "kept=0")
	harness.Shoal(t, h1, "service", "rm", "own", "last", "spare", "old")
	harness.EngineDocker(t, h1, "rmi", ids["last"])
	harness.WaitFor(t, "no containers", func() (string, bool) {
		out := harness.EngineDocker(t, h2, "ps", "-aq")
		return out, out == ""
	})
	harness.Must(t, h2.Daemon().Stop(t.Context()))
	harness.Must(t, h2.StartDaemon(t.Context(), "--image-gc-free", "100", "--reserve-memory", "1G"))
	left := ""
	harness.WaitFor(t, "the collection", func() (string, bool) {
		left = harness.EngineImages(t, h2, "-aq", "--no-trunc")
		return left, !strings.Contains(left, ids["old"]) && !strings.Contains(left, ids["spare"]) && !strings.Contains(left, ids["last"])
	})
	harness.Contains(t, left, ids["own"], ids["kept"])

	total, _ := hostinfo.Memory()
	s.CreateService(t, "big", fmt.Sprint("--constraint node.hostname==h2 --reserve-memory ", total-512<<20))
	harness.AwaitOutput(t, h1, "service ps --no-trunc big", "insufficient memory")
}

// runImage creates an image on h1, runs it on h2, and returns its ID.
func runImage(t *testing.T, s *harness.RegistrySite, name string) string {
	t.Helper()
	h1, img := s.Host(1), lab.WebImage(s.Repo+":"+name, harness.WebBin(t))
	img.Env = []string{"VERSION=" + name}
	archive, err := img.Tar()
	harness.Must(t, err)
	harness.Must(t, h1.LoadImage(t.Context(), archive))
	id := harness.EngineDocker(t, h1, "inspect", "-f", "{{.Id}}", img.Ref)
	if name == "last" || name == "spare" {
		spec := harness.Pinned(name, "h2")
		spec.TaskTemplate.ContainerSpec.Image, spec.Run = name+":latest", &runspec.Spec{ImageID: id}
		_, err = harness.Client(t, h1).CreateService(t.Context(), spec)
	} else {
		s.DockerAs(t, "push", "-q", img.Ref)
		if name == "own" {
			_, err = s.As(t, "", "docker", "-H", "unix://"+s.Host(2).DockerSocket(), "pull", img.Ref)
			harness.Must(t, err)
		}
		_, err = s.ShoalAs(t, "service", "create", "-d", "--with-registry-auth", "--constraint=node.hostname==h2", "--name", name, img.Ref)
	}
	harness.Must(t, err)
	s.Converged(t, h1, name, 1)
	return id
}

func announcedRestart(t *testing.T, s *harness.Site) {
	h := s.Leader(t, s.Host(1))
	via := harness.Others(s.Hosts(), h)[0]
	s.RunService(t, h, "stay", "")
	before := s.Converged(t, via, "stay", 1)[0].ID
	harness.Must(t, h.Daemon().Stop(t.Context()))
	harness.AwaitOutput(t, via, "why "+h.Name, "the daemon is restarting")
	harness.Hold(t, 8*time.Second)
	harness.StartDaemon(t, h)
	harness.AwaitOutput(t, via, "node inspect -f <{{.Status.Message}}> "+h.Name, "<>")
	s.AwaitReady(t, via, 3)
	if after := s.Converged(t, via, "stay", 1)[0].ID; after != before {
		t.Error("the restart replaced the task")
	}

	harness.Must(t, h.Daemon().Stop(t.Context()))
	harness.Must(t, h.PowerOff())
	off := time.Now()
	s.AwaitDown(t, via, h)
	if took := time.Since(off); took > 20*time.Second {
		t.Errorf("a host that was powered off stayed ready for %s", took)
	}
	harness.Boot(t, h)
}

// maintainHosts runs the client outside the hosts. Its command asks the test for a reboot, and exits as ssh does.
func maintainHosts(t *testing.T, s *harness.Site) {
	h1, dir := s.Host(1), t.TempDir()
	s.CreateService(t, "web", "--replicas 3")
	s.CreateService(t, "db", "--mount source=data,target=/data")
	s.CreateService(t, "agent", "--mode global --mount source=agent,target=/data")
	s.CreateService(t, "spread", "--replicas 3 --replicas-max-per-node 1 --disruption max_unavailable=1")
	replicas := map[string]int{"web": 3, "db": 1, "agent": 3, "spread": 3}
	for name, n := range replicas {
		s.Converged(t, h1, name, n)
	}
	cmd := exec.CommandContext(t.Context(), harness.ShoalBin(t), "-H", "unix://"+h1.ShoalSocket(), "node", "maintain",
		"--wait-timeout", "2m", "--", "sh", "-c", `touch "$0/$SHOAL_NODE"; exit 255`, dir)
	cmd.Stdout, cmd.Stderr = t.Output(), t.Output()
	harness.Must(t, cmd.Start())
	defer func() { harness.Must(t, cmd.Wait()) }()
	for range s.Hosts() {
		var asked []os.DirEntry
		harness.WaitFor(t, "the command", func() (string, bool) {
			asked, _ = os.ReadDir(dir)
			return fmt.Sprint(asked), len(asked) == 1
		})
		h := s.ByName(asked[0].Name())
		for name, n := range replicas {
			hosts := s.Hosts()
			if name == "web" {
				hosts = harness.Others(hosts, h)
			}
			if ids, err := s.Running(t, name, hosts...); err != nil || len(ids) != n {
				t.Errorf("before the reboot of %s, %s has the containers %v: %v", h.Name, name, ids, err)
			}
		}
		harness.Must(t, os.Remove(filepath.Join(dir, h.Name)))
		harness.Must(t, h.Restart(t.Context()))
	}
}

func resumeMaintenance(t *testing.T, s *harness.Site) {
	h1 := s.Host(1)
	user := harness.User{Host: h1, Dir: h1.Dir}
	s.CreateService(t, "store", "--mount source=store,target=/data")
	node := s.Converged(t, h1, "store", 1)[0].NodeID
	user.Expect(t, "shoal node maintain -- true", 1, "node h1: this command runs on that host")
	out := user.Expect(t, "shoal node maintain --with-data --reboot-wait 0 "+node+" -- test -e 'is fixed'", 1, "the command failed")
	_, resume, _ := strings.Cut(out, "To resume, run:")
	user.Expect(t, "touch 'is fixed'; "+strings.TrimSpace(resume), 0, "did not reboot")
	user.Expect(t, "shoal node inspect -f {{.Spec.Availability}} "+node, 0, "active")
	if s.Converged(t, h1, "store", 1)[0].NodeID == node {
		t.Error("the task did not move with its data")
	}
}
