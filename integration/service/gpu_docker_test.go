//go:build docker

package service

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"shoal/integration/harness"
)

// The worker has two stand-in GPUs, and the manager has none.
func gpusAreExclusive(t *testing.T, s *harness.Site) {
	via, worker := s.Host(1), s.Host(2)
	shoal := func(line string) { harness.Shoal(t, via, strings.Fields(line)...) }
	sees := func(service, want string) {
		t.Helper()
		harness.WaitFor(t, "the GPUs of "+service, func() (string, bool) {
			ids, err := s.Running(t, service, worker)
			var gpus []string
			for _, id := range ids {
				pid, _ := worker.Docker(t.Context(), "inspect", "-f", "{{.State.Pid}}", id)
				out, _ := worker.Run(t.Context(), "sed", "-zn", "s/^NVIDIA_VISIBLE_DEVICES=//p", "/proc/"+strings.TrimSpace(pid)+"/environ")
				gpus = append(gpus, strings.Trim(out, "\x00\n"))
			}
			slices.Sort(gpus)
			return fmt.Sprint(gpus, err), strings.Join(gpus, " ") == want
		})
	}
	file := filepath.Join(via.Dir, "gpu.yaml")
	harness.Must(t, os.WriteFile(file, []byte(`services:
  train:
    image: `+harness.Image+`
    network_mode: none
    deploy:
      replicas: 2
      update_config: {order: start-first, monitor: 1s}
      resources: {reservations: {devices: [{driver: nvidia, count: 1, capabilities: [gpu]}]}}
`), 0o600))
	shoal("stack deploy --resolve-image never -c " + file + " ml")
	sees("ml_train", "GPU-a GPU-b")

	shoal("service update -d --no-resolve-image --env-add VERSION=2 ml_train")
	const remedy = "service update --force --update-order stop-first --rollback-order stop-first ml_train"
	harness.AwaitOutput(t, via, "why ml_train", remedy)
	s.CreateService(t, "infer", "--gpus all --generic-resource NVIDIA-GPU=GPU-b")
	harness.AwaitOutput(t, via, "why infer", "including GPU-b (in use by service ml_train)")
	shoal(remedy)
	sees("ml_train", "GPU-a GPU-b")

	shoal("stack rm ml")
	sees("infer", "GPU-b")
}
