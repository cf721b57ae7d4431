//go:build docker

package volume

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"shoal/api/volumespec"
	"shoal/integration/harness"
	"shoal/integration/lab"
	"shoal/internal/test/tiertest"
)

// builtWithBind runs on h3 at first. Its standby copy is refreshed so rarely that only a drain brings it a write.
const builtWithBind = `services:
  db:
    build: {context: ., dockerfile_inline: "FROM web:1\nLABEL built=yes\n"}
    volumes: ["data:/data", {type: bind, source: /run/db.conf, target: /db.conf}]
    deploy: {placement: {constraints: [node.labels.db == true]}}
volumes:
  data:
    x-claim: {access: single-writer, standby: {every: 12h}, failover: {after: 15s, max_loss: 48h}}
`

// notes is the service s_db with the volume s_data. h1 always has a manager.
type notes struct{ *harness.Site }

func (n notes) await(t *testing.T, what string, condition func(volumespec.Volume) bool) {
	t.Helper()
	api := harness.Client(t, n.Host(1))
	harness.WaitFor(t, what, func() (string, bool) {
		v, err := api.InspectVolume(t.Context(), "s_data")
		return fmt.Sprintf("%+v %v", v, err), err == nil && condition(v)
	})
}

func (n notes) write(t *testing.T, h *lab.Host, text string) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "note")
	harness.Must(t, os.WriteFile(file, []byte(text), 0o600))
	harness.EngineDocker(t, h, "cp", file, n.ContainerOf(t, h, "s_db")+":/data/note")
}

func (n notes) expect(t *testing.T, text string) {
	t.Helper()
	harness.AwaitOutput(t, n.Host(1), "exec s_db web cat /data/note", text)
}

func TestPlannedWorkLosesNoWrite(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	n := notes{harness.FormSite(t, 3, 3)}
	h1, h2, h3 := n.Host(1), n.Host(2), n.Host(3)
	file := filepath.Join(t.TempDir(), "compose.yaml")
	harness.Must(t, os.WriteFile(file, []byte(builtWithBind), 0o600))
	harness.OnHost(t, h3, "touch /run/db.conf")
	harness.Shoal(t, h1, "node", "update", "--label-add", "db=true", "h3")
	harness.Shoal(t, h1, "node", "update", "--label-add", "db=true", "--availability", "pause", "h2")
	harness.Shoal(t, h3, "stack", "deploy", "-q", "-c", file, "s")
	harness.Shoal(t, h1, "node", "activate", "h2")
	harness.Shoal(t, h1, "volume", "update", "--standby-every", "15s", "s_data") // ends the pause after a failed refresh
	n.await(t, "the missing bind source", func(v volumespec.Volume) bool {
		return !v.FailoverReady && strings.Contains(v.Message, "create /run/db.conf on node h2")
	})
	harness.Shoal(t, h1, "volume", "update", "--standby-every", "12h", "s_data")

	container := n.ContainerOf(t, h3, "s_db")
	out, code := harness.ExitCode(t, h1, "volume", "move", "s_data", "--to", "h2")
	if code == 0 || !strings.Contains(out, "lacks the bind source") || n.ContainerOf(t, h3, "s_db") != container {
		t.Fatalf("the move exited with %d, or stopped the task: %s", code, out)
	}
	harness.OnHost(t, h2, "touch /run/db.conf")
	n.await(t, "automatic failover", func(v volumespec.Volume) bool { return v.FailoverReady })

	// Only h3 had the image, and only it has this write.
	n.write(t, h3, "before the drain")
	harness.Shoal(t, h1, "node", "drain", "--wait", "h3")
	harness.Must(t, h3.PowerOff())
	n.await(t, "the failover", func(v volumespec.Volume) bool { return v.Node == "h2" })
	n.expect(t, "before the drain")

	harness.Boot(t, h3)
	harness.OnHost(t, h3, "touch /run/db.conf")
	n.AwaitReady(t, h1, 3)
	harness.Shoal(t, h1, "node", "activate", "h3")
	harness.Shoal(t, h1, "volume", "update", "--standby-every", "15s", "s_data")
	n.await(t, "a new standby copy", func(v volumespec.Volume) bool { return v.FailoverReady && v.StandbyNode == "h3" })
	harness.Shoal(t, h1, "volume", "update", "--standby-every", "12h", "s_data")
	n.checkPowerCut(t)
}

// checkPowerCut has h2, which has the data, return after its lease has ended.
func (n notes) checkPowerCut(t *testing.T) {
	t.Helper()
	n.write(t, n.Host(2), "before the power cut")
	for _, h := range n.Hosts() {
		harness.Must(t, h.PowerOff())
	}
	boot := func(h *lab.Host) {
		harness.Must(t, h.PowerOn(t.Context()))
		harness.OnHost(t, h, "touch /run/db.conf")
		harness.Must(t, h.StartEngine(t.Context()))
		harness.StartDaemon(t, h)
	}
	boot(n.Host(1))
	boot(n.Host(3))
	n.await(t, "the wait for h2", func(v volumespec.Volume) bool { return strings.Contains(v.Message, "the cluster has restarted") })
	boot(n.Host(2))
	n.expect(t, "before the power cut")
}

func TestCloneGetsNoVolume(t *testing.T) {
	tiertest.FullOnly(t)
	t.Parallel()
	n := notes{harness.FormSite(t, 3, 1)}
	h1, original, clone := n.Host(1), n.Host(2), n.Host(3)
	originalID, cloneID := n.NodeID(t, original), n.NodeID(t, clone)
	harness.Shoal(t, clone, "leave")
	harness.Shoal(t, h1, "node", "rm", "--force", cloneID)
	harness.Shoal(t, h1, "volume", "create", "--access", "single-writer", "s_data")
	n.CreateService(t, "s_db", "--mount source=s_data,target=/data --constraint node.role==worker")
	n.Converged(t, h1, "s_db", 1)
	n.write(t, original, "monday")

	harness.OnHost(t, clone, "cp -a %s/docker/shoal-volumes %s/docker/ && hostname h2", original.Dir, clone.Dir)
	token := strings.TrimSpace(harness.Shoal(t, h1, "join-token", "-q", "worker"))
	out := harness.OnHost(t, clone, "%s -H unix://%s join --token %s --advertise-addr %s %s 2>&1",
		harness.ShoalBin(t), clone.ShoalSocket(), token, clone.Addr, h1.Addr)
	harness.Contains(t, out, "WARNING: node "+originalID, "also has the hostname h2")
	out, _ = harness.ExitCode(t, h1, "doctor")
	harness.Contains(t, out, "several nodes have this hostname")
	n.write(t, original, "friday")

	harness.Must(t, original.Cut())
	harness.AwaitOutput(t, h1, "why s_db", "is another machine")
	harness.Must(t, original.Heal())
	n.expect(t, "friday")
	harness.OnHost(t, clone, "hostname h3")
	harness.AwaitOutput(t, h1, "node ls", "h3")
}
