//go:build docker

package vm

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"shoal/integration/harness"
)

const greedyCompose = `services:
  app:
    build:
      network: %s
      dockerfile_inline: |
        FROM %s
        RUN ["/bin/eat", "2900"]
`

// greedyBuild runs a step that wants all memory of the machine, with each builder, beside a task that holds some of it.
func greedyBuild(t *testing.T, c *cluster) {
	const tasks = "service ps --format {{.ID}}:{{.DesiredState}}:{{.Error}} neighbor"
	c.create(t, "neighbor", harness.Image+" /bin/eat 1200")
	c.awaitShoal(t, "service ls --filter name=neighbor --format {{.Replicas}}", "1/1")
	before := c.shoal(t, tasks)
	c.shoal(t, "node update --label-add shoal.builder=true %s", c.guest.Name)
	defer c.shoal(t, "node update --label-rm shoal.builder %s", c.guest.Name)
	file := filepath.Join(t.TempDir(), "compose.yaml")
	for _, network := range []string{"default", "bridge"} { // a named network selects the classic builder
		harness.Must(t, os.WriteFile(file, fmt.Appendf(nil, greedyCompose, network, harness.Image), 0o600))
		out, err := c.tryShoal("deploy", "-c", file, "greedy")
		if err == nil {
			t.Fatalf("the build has succeeded:\n%s", out)
		}
		harness.Contains(t, out+err.Error(), "the build was stopped", "of memory is left")
	}
	if after := c.shoal(t, tasks); after != before {
		t.Errorf("the tasks were\n%s\nand are\n%s", before, after)
	}
}
