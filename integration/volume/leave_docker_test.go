//go:build docker

package volume

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/versions"

	"shoal/api/usage"
	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

// outStack has a new volume, one from Compose, one that is in use when it is adopted, an anonymous one and a claim.
const outStack = `version: "3.8"
services:
  web:
    image: ` + harness.Image + `
    network_mode: none
    volumes: ["new:/new", "old:/old", "held:/held", "anonymous:/anonymous", "data:/data"]
volumes: {new: {}, old: {}, held: {}, anonymous: {name: "%s"}, data: %s}
`

// oldProject is the Compose project that the stack replaces.
const oldProject = `version: "3.8"
services: {web: {image: "` + harness.Image + `", network_mode: none, volumes: ["old:/old", "held:/held", "/anonymous"]}}
volumes: {old: {}, held: {}}
`

var outMounts = []string{"new", "old", "held", "anonymous", "data"}

// prune runs Docker's most thorough prune of containers and volumes on the engine of a lab host.
func prune(t *testing.T, h *lab.Host) {
	t.Helper()
	harness.EngineDocker(t, h, "volume", "create", "unused")
	harness.EngineDocker(t, h, "system", "prune", "--force")
	args := []string{"volume", "prune", "--force"}
	if versions.GreaterThanOrEqualTo(harness.EngineDocker(t, h, "version", "--format", "{{.Client.APIVersion}}"), "1.42") {
		args = append(args, "--filter", "all=true")
	}
	harness.Contains(t, harness.EngineDocker(t, h, args...), "unused")
}

func TestDataSurvivesPruneAndLeave(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	s := &exit{Site: harness.FormSite(t, 1, 1), dir: t.TempDir()}
	s.h = s.Host(1)
	_ = t.Run("Prune", s.survivePrunes) && // each step continues from the one before
		t.Run("Leave", s.leave) &&
		t.Run("Return", s.restore)
}

// exit is a host that leaves its cluster.
type exit struct {
	*harness.Site
	h         *lab.Host
	dir       string
	nodeID    string // before it leaves
	anonymous string // the name of that volume
}

func (s *exit) file(name string) string { return filepath.Join(s.dir, name) }

// compose runs docker-compose 1, which is stricter about existing volumes than its successor.
func (s *exit) compose(t *testing.T, content, args string) string {
	t.Helper()
	harness.Must(t, os.WriteFile(s.file("project.yaml"), []byte(content), 0o600))
	return harness.OnHost(t, s.h, "docker-compose -H unix://%s -p out -f %s %s", s.h.DockerSocket(), s.file("project.yaml"), args)
}

func (s *exit) deploy(t *testing.T) {
	t.Helper()
	harness.Must(t, os.WriteFile(s.file("compose.yaml"), fmt.Appendf(nil, outStack, s.anonymous, "{x-claim: {}}"), 0o600))
	harness.Shoal(t, s.h, "stack", "deploy", "--quiet", "--resolve-image", "never", "-c", s.file("compose.yaml"), "out")
}

func (s *exit) checkService(t *testing.T) {
	t.Helper()
	for _, name := range outMounts {
		harness.AwaitOutput(t, s.h, "exec out_web web cat /"+name+"/f", "rows of "+name)
	}
}

// protection has a digit for each plain volume, which is 1 if it is protected.
func (s *exit) protection(t *testing.T) string {
	t.Helper()
	out, err := s.h.Docker(t.Context(), "volume", "inspect", "--format", "{{len .Options}}", "out_new", "out_old", "out_held", s.anonymous)
	if err != nil {
		return err.Error()
	}
	return strings.Join(strings.Fields(out), "")
}

func (s *exit) survivePrunes(t *testing.T) {
	h := s.h
	s.compose(t, oldProject, "up --no-start")
	s.anonymous = harness.EngineDocker(t, h, "inspect", "--format", `{{range .Mounts}}{{if eq .Destination "/anonymous"}}{{.Name}}{{end}}{{end}}`, "out_web_1")
	s.compose(t, oldProject, "down")
	// With this container, two volumes stay as they are under a task that an earlier version has started.
	harness.EngineDocker(t, h, "create", "--name", "holder", "--volume", "out_held:/held", "--volume", s.anonymous+":/anonymous", harness.Image)
	s.deploy(t)
	harness.EngineDocker(t, h, "rm", "holder")
	for _, name := range outMounts {
		harness.Must(t, os.WriteFile(s.file("f"), []byte("rows of "+name), 0o644))
		harness.EngineDocker(t, h, "cp", s.file("f"), s.ContainerOf(t, h, "out_web")+":/"+name+"/f")
	}
	if got := s.protection(t); got != "1100" {
		t.Errorf("the protection of the running stack is %s", got)
	}
	harness.Shoal(t, h, "stack", "stop", "out")
	harness.WaitFor(t, "the protection of the idle volumes", func() (string, bool) {
		got := s.protection(t)
		return got, got == "1111"
	})
	prune(t, h)
	s.checkSpace(t)
	harness.Must(t, h.Engine().Stop(t.Context()))
	harness.Must(t, h.StartEngine(t.Context()))
	harness.Shoal(t, h, "stack", "rm", "out")
	prune(t, h)
	s.deploy(t)
	s.checkService(t)
}

// checkSpace expects a protected volume in the node's figures, although the engine leaves it out.
func (s *exit) checkSpace(t *testing.T) {
	t.Helper()
	const size = 8 << 20
	harness.OnHost(t, s.h, "head -c %d /dev/urandom >%s/docker/volumes/out_new/_data/large", size, s.h.Dir)
	var nodes []usage.NodeSpace
	out := harness.Shoal(t, s.h, "node", "df", "-o", "json")
	harness.Must(t, json.Unmarshal([]byte(out), &nodes))
	if len(nodes) != 1 || nodes[0].Space == nil || nodes[0].Space.Volumes < size {
		t.Errorf("node df lacks the volume: %s", out)
	}
}

func (s *exit) leave(t *testing.T) {
	h := s.h
	harness.Shoal(t, h, "volume", "class", "create", "--driver", "xfs", "limited")
	harness.Shoal(t, h, "volume", "create", "--class", "limited", "--size", "320M", "image")
	s.CreateService(t, "db", "--mount source=image,target=/data")
	s.Converged(t, h, "db", 1)
	harness.OnHost(t, h, "cd %s/docker/shoal-volumes/*/mnt/data && echo rows of image >f", h.Dir)
	harness.Must(t, os.WriteFile(s.file("key"), []byte(harness.Shoal(t, h, "backup", "--show-key")), 0o600))
	harness.Shoal(t, h, "backup", s.file("backup"))
	s.nodeID = strings.TrimSpace(harness.Shoal(t, h, "node", "ls", "--quiet"))

	out := harness.Shoal(t, h, "leave", "--force")
	t.Log(out)
	if mounts := harness.OnHost(t, h, "findmnt -t xfs --list --output TARGET || true"); strings.Contains(mounts, h.Dir+"/docker/") {
		t.Errorf("still mounted:\n%s", mounts)
	}
	printedAfter := func(prefix string) string {
		harness.Contains(t, out, prefix)
		_, rest, _ := strings.Cut(out+"\n", prefix)
		line, _, _ := strings.Cut(rest, "\n")
		return line
	}
	harness.OnHost(t, h, "%s", printedAfter("run: "))
	withData := func(declaration string) string { // the anonymous volume stays protected
		return strings.Replace(fmt.Sprintf(outStack, s.anonymous, declaration), "{name:", "{external: true, name:", 1)
	}
	project := withData(printedAfter("out_data in Compose, declare it as "))
	s.compose(t, project, "up --detach")
	for _, name := range outMounts {
		harness.Contains(t, harness.EngineDocker(t, h, "exec", "out_web_1", "web", "cat", "/"+name+"/f"), "rows of "+name)
	}
	s.compose(t, project, "down")
	project = withData(printedAfter("image in Compose, declare it as "))
	harness.Contains(t, s.compose(t, project, "run --rm -T --entrypoint web web cat /data/f"), "rows of image")
}

func (s *exit) restore(t *testing.T) {
	harness.Shoal(t, s.h, "restore", "--key-file", s.file("key"), s.file("backup"))
	harness.Shoal(t, s.h, "node", "rm", "--force", s.nodeID)
	s.checkService(t)
	if got := s.protection(t); got != "1111" {
		t.Errorf("the protection in the restored cluster is %s", got)
	}
	harness.AwaitOutput(t, s.h, "exec db web cat /data/f", "rows of image")
}
