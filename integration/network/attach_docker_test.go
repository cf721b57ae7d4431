//go:build docker

package network

import (
	"strings"
	"testing"

	"shoal/integration/harness"
	"shoal/integration/lab"
)

// dockerSeesNetworks is what the docker command line prints of networks, on
// a manager and on a worker, and what becomes of the places of containers.
func dockerSeesNetworks(t *testing.T, s *harness.Site) {
	manager, worker := s.Host(1), s.Host(2)
	id := harness.Docker(t, manager, "network", "create", "-d", "overlay", "--attachable", "--subnet", "10.77.0.0/24", "--label", "a=b", "front")
	harness.Docker(t, manager, "network", "create", "lan")
	for _, c := range []struct{ args, want string }{
		{"network ls --filter name=front --format {{.ID}}|{{.Name}}|{{.Driver}}|{{.Scope}}", id[:12] + "|front|overlay|swarm"},
		{"network ls --filter scope=local --filter name=^lan$ --format {{.Name}}|{{.Driver}}", "lan|bridge"},
		{"network inspect front --format {{.Id}}|{{range.IPAM.Config}}{{.Subnet}}{{end}}|{{.Attachable}}|{{.Labels.a}}", id + "|10.77.0.0/24|true|b"},
		{"network inspect lan --format {{.Driver}}", "bridge"},
	} {
		if got := harness.Docker(t, manager, strings.Fields(c.args)...); got != c.want {
			t.Errorf("docker %s: %s, want %s", c.args, got, c.want)
		}
	}
	if _, err := harness.TryDocker(t, worker, "network", "inspect", "front"); err == nil {
		t.Error("a worker without a container on it knows front")
	}

	harness.Docker(t, worker, "run", "-d", "--name", "one", "--network", "front", "--network-alias", "uno", harness.Image)
	harness.Docker(t, manager, "run", "-d", "--name", "two", "--network", "front", "--ip", "10.77.0.77", harness.Image)
	for _, h := range s.Hosts() {
		if got := harness.Docker(t, h, "network", "ls", "--filter", "name=front", "--format", "{{.ID}}|{{.Name}}|{{.Driver}}|{{.Scope}}"); got != id[:12]+"|front|overlay|swarm" {
			t.Errorf("network ls on %s: %s", h.Name, got)
		}
	}
	if got := harness.Docker(t, worker, "network", "inspect", "front", "--format", "{{.Id}}|{{.Driver}}|{{.Attachable}}|{{.Internal}}|{{len .Containers}}"); got != id+"|overlay|true|false|1" {
		t.Errorf("inspect on the worker: %s", got)
	}
	for _, ask := range [][]string{{"two", "uno"}, {"two", "one"}} {
		harness.WaitFor(t, ask[0]+" to reach "+ask[1], func() (string, bool) {
			out, err := manager.Docker(t.Context(), "exec", ask[0], "/bin/web", "get", "http://"+ask[1]+":8080/")
			return out, err == nil
		})
	}
	for _, c := range []struct{ args, want string }{
		{"run --rm --network front --ip 10.77.0.77 " + harness.Image, "address 10.77.0.77 of network front is in use"},
		{"run --rm --network ingress " + harness.Image, "network ingress not manually attachable"},
		{"run --rm --network nowhere " + harness.Image, "network nowhere not found"},
	} {
		if out, err := harness.TryDocker(t, worker, strings.Fields(c.args)...); err == nil || !strings.Contains(err.Error()+out, c.want) {
			t.Errorf("docker %s: %s, %v; want %q", c.args, out, err, c.want)
		}
	}
	if out, err := harness.TryDocker(t, manager, "network", "rm", "front"); err == nil || !strings.Contains(err.Error()+out, "container two on "+manager.Name) {
		t.Errorf("front removed while it is in use: %s, %v", out, err)
	}

	connectBeforeStart(t, manager, worker)

	harness.Docker(t, worker, "run", "-d", "--name", "three", harness.Image)
	harness.Docker(t, worker, "network", "connect", "front", "three")
	harness.Docker(t, worker, "stop", "-t", "0", "one")
	harness.Docker(t, worker, "start", "one")
	harness.Docker(t, worker, "network", "disconnect", "front", "three")
	harness.Docker(t, worker, "rm", "-f", "one", "three")
	harness.Docker(t, manager, "rm", "-f", "two")
	harness.WaitFor(t, "nothing to be on front", func() (string, bool) {
		out, err := harness.TryDocker(t, manager, "network", "rm", "front")
		if err != nil {
			return err.Error(), false
		}
		return out, true
	})
	if out := harness.Docker(t, manager, "network", "prune", "-f"); !strings.Contains(out, "lan") || strings.Contains(out, "shoal_gw") {
		t.Errorf("prune: %s", out)
	}
}

// connectBeforeStart changes the endpoint of a container that is not running. Container two must reach it by its alias.
func connectBeforeStart(t *testing.T, manager, worker *lab.Host) {
	docker := func(line string) string { return harness.Docker(t, worker, strings.Fields(line)...) }
	refused := func(line, want string) {
		if out, err := harness.TryDocker(t, worker, strings.Fields(line)...); err == nil || !strings.Contains(err.Error()+out, want) {
			t.Errorf("docker %s: %s, %v; want %q", line, out, err, want)
		}
	}
	docker("create --name late --network front --ip 10.77.0.80 " + harness.Image)
	refused("network connect --ip 10.77.0.77 front late", "is in use")
	for _, c := range []struct{ alias, flags, addr string }{{"created", "", "10.77.0.80"}, {"stopped", "--ip 10.77.0.81", "10.77.0.81"}} {
		docker("network connect --alias " + c.alias + " " + c.flags + " front late")
		docker("start late")
		harness.Contains(t, docker("inspect -f {{.NetworkSettings.Networks.front.Aliases}} late"), c.alias)
		harness.WaitFor(t, c.alias+" to respond at "+c.addr, func() (string, bool) {
			addr, _ := manager.Docker(t.Context(), "exec", "two", "/bin/web", "lookup", c.alias)
			_, err := manager.Docker(t.Context(), "exec", "two", "/bin/web", "get", "http://"+c.alias+":8080/")
			return addr, strings.TrimSpace(addr) == c.addr && err == nil
		})
		refused("network connect front late", "already attached")
		docker("stop -t 0 late")
	}
	docker("create --name never --network front " + harness.Image)
	docker("network disconnect front never")
	docker("rm late never")
}
