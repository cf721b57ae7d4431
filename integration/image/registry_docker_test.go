//go:build docker

package image

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/swarm"

	"shoal/integration/harness"
	"shoal/integration/lab"
)

// privateRegistry deploys from Debian's docker-registry with TLS and a
// password: what the nodes get, what they do not, and what is said of it.
func privateRegistry(t *testing.T, cluster *harness.Site) {
	s := harness.NewRegistrySite(t, cluster)
	s.Login(t, harness.RegPassword)
	push(t, s, "v1", "1")
	for _, part := range []struct {
		name string
		run  func(*testing.T, *harness.RegistrySite)
	}{
		{"all nodes pull one digest", oneDigest},
		{"a tag that moves changes nothing", movedTag},
		{"an update takes what the tag means now", updatedTag},
		{"a build keeps its base images", keptBases},
		{"new credentials restart nothing", rotatedPassword},
		{"a wrong password is told", wrongPassword},
		{"no credentials are told", noCredentials},
		{"the docker command deploys too", dockerDeploys},
		{"a daemon that restarts goes on pulling", restartedPull},
		{"a login of the cluster serves a stack", clusterLogin},
		{"no password is anywhere in the clear", nothingInTheClear},
	} {
		if !t.Run(part.name, func(t *testing.T) { part.run(t, s) }) && part.name == "all nodes pull one digest" {
			return
		}
	}
}

// push puts the sample image under a tag, with a VERSION of its own.
func push(t *testing.T, s *harness.RegistrySite, tag, version string) {
	t.Helper()
	i := lab.WebImage("local:"+version, harness.WebBin(t))
	i.Env = []string{"VERSION=" + version}
	tarball, err := i.Tar()
	harness.Must(t, err)
	harness.Must(t, s.Host(1).LoadImage(t.Context(), tarball))
	s.DockerAs(t, "tag", i.Ref, s.Repo+":"+tag)
	s.DockerAs(t, "push", "-q", s.Repo+":"+tag)
	s.DockerAs(t, "rmi", s.Repo+":"+tag) // the first host pulls like the others
}

// pinnedImage is what a service runs, and that of each of its tasks that should run.
func pinnedImage(t *testing.T, s *harness.RegistrySite, service string) (pinned string, tasks []string) {
	t.Helper()
	got, _, err := s.API[s.Host(1)].ServiceInspectWithRaw(t.Context(), service, swarm.ServiceInspectOptions{})
	harness.Must(t, err)
	list, err := harness.TasksOf(t, s.API[s.Host(1)], service)
	harness.Must(t, err)
	for _, task := range list {
		if task.DesiredState == swarm.TaskStateRunning {
			tasks = append(tasks, task.Spec.ContainerSpec.Image)
		}
	}
	slices.Sort(tasks)
	return got.Spec.TaskTemplate.ContainerSpec.Image, slices.Compact(tasks)
}

// onOneDigest checks that a service is pinned and that all its tasks run that.
func onOneDigest(t *testing.T, s *harness.RegistrySite, service, tag string) (pinned string) {
	t.Helper()
	pinned, tasks := pinnedImage(t, s, service)
	if !strings.HasPrefix(pinned, s.Repo+":"+tag+"@sha256:") || !slices.Equal(tasks, []string{pinned}) {
		t.Errorf("service %s has image %s, its tasks %v", service, pinned, tasks)
	}
	return pinned
}

func oneDigest(t *testing.T, s *harness.RegistrySite) {
	out, err := s.ShoalAs(t, "service", "create", "--with-registry-auth", "--name", "web", "--replicas", "3", "--replicas-max-per-node", "2",
		"--update-monitor", "100ms", s.Repo+":v1")
	harness.Must(t, err)
	s.Converged(t, s.Host(1), "web", 3)
	if strings.Contains(out, "could not be accessed") {
		t.Errorf("create said: %s", out)
	}
	onOneDigest(t, s, "web", "v1")
	for _, h := range s.Hosts() {
		if ids, err := s.Running(t, "web", h); err != nil || len(ids) != 1 {
			t.Errorf("%s runs %v, %v", h.Name, ids, err)
		}
	}
}

func movedTag(t *testing.T, s *harness.RegistrySite) {
	before, _ := pinnedImage(t, s, "web")
	push(t, s, "v1", "2")
	_, err := s.ShoalAs(t, "service", "scale", "web=5")
	harness.Must(t, err)
	s.Converged(t, s.Host(1), "web", 5)
	if after := onOneDigest(t, s, "web", "v1"); after != before {
		t.Errorf("image was %s, is %s", before, after)
	}
}

func updatedTag(t *testing.T, s *harness.RegistrySite) {
	before, _ := pinnedImage(t, s, "web")
	_, err := s.ShoalAs(t, "service", "update", "--detach", "--with-registry-auth", "--update-delay", "1h", "--image", s.Repo+":v1", "web")
	harness.Must(t, err)
	next, _ := pinnedImage(t, s, "web")
	for _, h := range s.Hosts() {
		harness.WaitFor(t, h.Name+" to pull before its tasks are updated", func() (string, bool) {
			out, err := h.Docker(t.Context(), "image", "inspect", "--format", "{{.Id}}", next)
			return out, err == nil
		})
	}
	_, err = s.ShoalAs(t, "service", "update", "--update-parallelism", "0", "--update-delay", "0s", "web")
	harness.Must(t, err)
	s.Converged(t, s.Host(1), "web", 5)
	if after := onOneDigest(t, s, "web", "v1"); after == before {
		t.Errorf("image is still %s", after)
	}
}

func rotatedPassword(t *testing.T, s *harness.RegistrySite) {
	before, err := s.Running(t, "web", s.Hosts()...)
	harness.Must(t, err)
	harness.Must(t, s.Registry.SetPassword(harness.RegUser, harness.RegNewHash))
	s.Login(t, harness.RegNewPassword)
	_, err = s.ShoalAs(t, "service", "update", "--with-registry-auth", "web")
	harness.Must(t, err)
	harness.Hold(t, time.Second)
	if after, err := s.Running(t, "web", s.Hosts()...); err != nil || !slices.Equal(before, after) {
		t.Errorf("containers were %v, are %v, %v", before, after, err)
	}
	// They serve tasks that are yet to come.
	for _, h := range s.Hosts() {
		ids, err := s.Running(t, "web", h)
		harness.Must(t, err)
		for _, id := range ids {
			harness.Must(t, s.Engines[h].ContainerRemove(t.Context(), id, container.RemoveOptions{Force: true}))
		}
		_, _ = h.Docker(t.Context(), "image", "prune", "-af")
	}
	s.Converged(t, s.Host(1), "web", 5)
}

// refused is what a command says that must end with exit code 1.
func refused(t *testing.T, s *harness.RegistrySite, args ...string) string {
	t.Helper()
	out, err := s.ShoalAs(t, args...)
	var exit *exec.ExitError
	if !errors.As(err, &exit) || exit.ExitCode() != 1 {
		t.Fatalf("%s: %v, want exit code 1", strings.Join(args, " "), err)
	}
	return out + err.Error()
}

func wrongPassword(t *testing.T, s *harness.RegistrySite) {
	home := s.Home
	s.Home = t.TempDir()
	defer func() { s.Home = home }()
	login := base64.StdEncoding.EncodeToString([]byte(harness.RegUser + ":" + harness.RegWrongPassword))
	harness.Must(t, os.WriteFile(filepath.Join(s.Home, "config.json"), []byte(`{"auths":{"`+s.Registry.Addr+`":{"auth":"`+login+`"}}}`), 0o600))
	pushSecret(t, s)
	said := refused(t, s, "service", "create", "--with-registry-auth", "--restart-condition", "none", "--name", "wrong", s.Repo+":secret")
	for _, want := range []string{
		"could not be accessed on a registry to record",
		"registry " + s.Registry.Addr + " rejected the service's credentials",
		"docker login " + s.Registry.Addr, "shoal service update --with-registry-auth wrong",
	} {
		if !strings.Contains(said, want) {
			t.Errorf("it does not say %q:\n%s", want, said)
		}
	}
	// The right ones, and nothing else, bring it up.
	s.Home = home
	_, err := s.ShoalAs(t, "service", "update", "--with-registry-auth", "wrong")
	harness.Must(t, err)
	s.Converged(t, s.Host(1), "wrong", 1)
	_, err = s.ShoalAs(t, "service", "rm", "wrong")
	harness.Must(t, err)
}

// pushSecret puts an image on the registry that no node has.
func pushSecret(t *testing.T, s *harness.RegistrySite) {
	t.Helper()
	home := s.Home
	s.Home = t.TempDir()
	defer func() { s.Home = home }()
	s.Login(t, harness.RegNewPassword)
	push(t, s, "secret", "3")
}

func noCredentials(t *testing.T, s *harness.RegistrySite) {
	for _, h := range s.Hosts() {
		harness.WaitFor(t, "the image to go from "+h.Name, func() (string, bool) {
			out, _ := h.Docker(t.Context(), "image", "prune", "-af")
			left, err := h.Docker(t.Context(), "images", "-q", s.Repo+":secret")
			return out + left, err == nil && strings.TrimSpace(left) == ""
		})
	}
	said := refused(t, s, "service", "create", "--restart-condition", "none", "--name", "bare", s.Repo+":secret")
	if want := "the service has no credentials for registry " + s.Registry.Addr + ": docker login " + s.Registry.Addr + ", then shoal service update --with-registry-auth bare"; !strings.Contains(said, want) {
		t.Errorf("it does not say %q:\n%s", want, said)
	}
	if why, err := s.ShoalAs(t, "why", "bare"); err != nil || !strings.Contains(why, "--with-registry-auth bare") {
		t.Errorf("why: %v\n%s", err, why)
	}
	_, err := s.ShoalAs(t, "service", "rm", "bare")
	harness.Must(t, err)
}

func dockerDeploys(t *testing.T, s *harness.RegistrySite) {
	s.DockerAs(t, "service", "create", "-q", "--with-registry-auth", "--name", "stock", "--mode", "global", s.Repo+":v1")
	s.Converged(t, s.Host(1), "stock", 3)
	onOneDigest(t, s, "stock", "v1")
	tasks := strings.Fields(s.DockerAs(t, "service", "ps", "-q", "stock"))
	shown := s.DockerAs(t, "service", "inspect", "stock") + s.DockerAs(t, append([]string{"inspect"}, tasks...)...)
	for _, word := range inTheClear() {
		if strings.Contains(shown, word) {
			t.Errorf("inspect shows %q", word)
		}
	}
	s.DockerAs(t, "service", "rm", "stock")
}

func restartedPull(t *testing.T, s *harness.RegistrySite) {
	h3 := s.Host(3)
	push(t, s, "slow", "4")
	pinned := digestOf(t, s, "slow")
	harness.Must(t, s.Registry.Pause())
	_, err := s.ShoalAs(t, "service", "create", "-d", "--with-registry-auth", "--no-resolve-image", "--name", "slow", "--constraint", "node.hostname==h3", pinned)
	harness.Must(t, err)
	harness.WaitFor(t, "a task that pulls", func() (string, bool) {
		tasks, err := harness.TasksOf(t, s.API[s.Host(1)], "slow")
		return fmt.Sprint(harness.TaskIDs(tasks), err), err == nil && len(tasks) == 1 && tasks[0].Status.State == swarm.TaskStatePreparing
	})
	harness.Must(t, h3.Daemon().Kill9())
	harness.StartDaemon(t, h3)
	harness.Must(t, s.Registry.Resume())
	s.Converged(t, s.Host(1), "slow", 1)
}

// digestOf is what the registry has under a tag, as a name.
func digestOf(t *testing.T, s *harness.RegistrySite, tag string) string {
	t.Helper()
	found, err := s.As(t, "", "curl", "-sI", "-u", harness.RegUser+":"+harness.RegNewPassword, "--cacert", filepath.Join(s.Host(1).Dir, "etc", "certs.d", s.Registry.Addr, "ca.crt"),
		"-H", "Accept: application/vnd.docker.distribution.manifest.v2+json", "https://"+s.Registry.Addr+"/v2/team/web/manifests/"+tag)
	harness.Must(t, err)
	for line := range strings.Lines(found) {
		if name, value, _ := strings.Cut(line, ": "); strings.EqualFold(name, "Docker-Content-Digest") {
			return s.Repo + ":" + tag + "@" + strings.TrimSpace(value)
		}
	}
	t.Fatalf("no digest of %s: %s", tag, found)
	return ""
}

// inTheClear are the forms in which the passwords of this test would be seen.
func inTheClear() (words []string) {
	for _, password := range []string{harness.RegPassword, harness.RegNewPassword, harness.RegWrongPassword} {
		words = append(words, password)
		for skip := range 3 { // wherever it stands in what is encoded
			encoded := base64.RawStdEncoding.EncodeToString([]byte(strings.Repeat(" ", skip) + password))
			words = append(words, encoded[4:len(encoded)-4])
		}
	}
	return words
}

// nothingInTheClear looks at all that the hosts have on their disks.
func nothingInTheClear(t *testing.T, s *harness.RegistrySite) {
	words, files := inTheClear(), 0
	known, err := os.ReadFile(filepath.Join(s.Home, "config.json")) // where docker login has it
	if sees := func(word string) bool { return bytes.Contains(known, []byte(word)) }; err != nil || !slices.ContainsFunc(words, sees) {
		t.Fatalf("a password that is there is not found: %v", err)
	}
	for _, h := range s.Hosts() {
		harness.Must(t, filepath.WalkDir(h.Dir, func(path string, d fs.DirEntry, err error) error {
			switch {
			case err != nil:
				return harness.SkipIfGone(err)
			case d.IsDir() && (d.Name() == "overlay2" || d.Name() == "blobs"): // what is in images
				return fs.SkipDir
			case !d.Type().IsRegular():
				return nil
			}
			content, err := os.ReadFile(path)
			files++
			for _, word := range words {
				if bytes.Contains(content, []byte(word)) {
					t.Errorf("%s has %q", path, word)
				}
			}
			return harness.SkipIfGone(err)
		}))
	}
	if files < 30 {
		t.Errorf("%d files looked at: where are they?", files)
	}
}
