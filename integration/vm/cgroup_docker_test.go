//go:build docker

package vm

import (
	"fmt"
	"strings"
	"testing"

	"shoal/integration/harness"
)

// cgroup returns the directory that systemd creates for a container.
func cgroup(id string) string { return "/sys/fs/cgroup/system.slice/docker-" + id + ".scope" }

// limits checks that the kernel has each limit and enforces it, and that shoal reads the usage.
func limits(t *testing.T, c *cluster) {
	c.create(t, "limited", "--limit-memory 64M --limit-cpu 0.25 --limit-pids 20 "+redisImage, "sh", "-c",
		"(for i in $(seq 30); do sleep 1d & done); while :; do :; done")
	dir := cgroup(c.awaitContainer(t, "limited"))
	if got, want := c.shell(t, "cd %s; cat memory.max cpu.max pids.max", dir), "67108864\n25000 100000\n20"; got != want {
		t.Errorf("memory.max, cpu.max and pids.max are %q, want %q", got, want)
	}
	c.awaitShell(t, "cd %s; grep '^max [1-9]' pids.events; grep '^nr_throttled [1-9]' cpu.stat", dir)
	api := harness.Client(t, c.manager)
	await(t, "a usage sample", func() error {
		services, err := api.ServiceUsage(t.Context(), "limited")
		if err != nil {
			return err
		}
		if used := services[0].Mean; used == nil || used.NanoCPUs == 0 || used.MemoryBytes == 0 || used.MemoryBytes > 64<<20 {
			return fmt.Errorf("the usage is %+v", used)
		}
		return nil
	})
}

// outOfMemory needs several tasks, because the engine reports only some of the kills.
func outOfMemory(t *testing.T, c *cluster) {
	const replicas = 4
	c.create(t, "hog", fmt.Sprintf("--replicas %d --restart-condition none --limit-memory 24M %s /bin/eat 100", replicas, harness.Image))
	var errs string
	await(t, "every task to be killed", func() (err error) {
		errs, err = c.tryShoal("service", "ps", "--no-trunc", "--format", "{{.Error}}", "hog")
		if err == nil && strings.Count(errs, "(137)") != replicas {
			return fmt.Errorf("the errors are:\n%s", errs)
		}
		return err
	})
	if strings.Count(errs, "out of memory") != replicas {
		t.Errorf("not every error names the cause:\n%s", errs)
	}
	harness.Contains(t, c.shoal(t, "why hog.1"), "--limit-memory")
}

// autoscaling scales on the CPU usage from cgroup v2, and wakes a service through the kernel's nft_queue.
func autoscaling(t *testing.T, c *cluster) {
	const replicas = "service ls --filter name=elastic --format {{.Replicas}}"
	url := "http://" + c.guest.Addr + ":8083"
	c.create(t, "elastic", "-p 8083:8080 --autoscale cpu=0.1,max=2,warmup=2s,down-window=4s "+harness.Image)
	c.awaitShoal(t, replicas, "1/1")
	await(t, "a second replica under load", func() error {
		harness.Ask(t.Context(), url+"/burn?ms=300") // only the load matters
		return contains("2/2")(c.tryShoal(strings.Fields(replicas)...))
	})
	c.awaitShoal(t, replicas, "1/1")

	c.shoal(t, "autoscale set elastic connections=100,min=0,max=1,idle=10s")
	c.awaitShoal(t, replicas, "0/0")
	// One connection, which is held until a task serves it.
	response := harness.OnHost(t, c.peer, "curl --silent --show-error --noproxy '*' --max-time %.0f %s", patience.Seconds(), url)
	harness.Contains(t, response, "hello")
}
