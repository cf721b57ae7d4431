//go:build docker

package service

import (
	"fmt"
	"os/exec"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/client"
	"golang.org/x/sync/errgroup"

	"shoal/integration/harness"
	"shoal/integration/lab"
)

// BenchmarkAgainstSwarm has a shoal cluster and a Swarm of three managers each take turns.
// SHOAL_TASKS sets the number of tasks, which are updated ten at a time.
func BenchmarkAgainstSwarm(b *testing.B) {
	tasks := harness.Setting(b, "SHOAL_TASKS", 100)
	sites := []*harness.Site{harness.FormSite(b, 3, 3), harness.FormSwarmSite(b, 3, 3)}
	compare := func(name string, web swarm.ServiceSpec, measure func(*testing.B, *harness.Site) time.Duration) {
		b.Run(name, func(b *testing.B) {
			var ways []harness.Way
			for i, s := range sites {
				deploy(b, s, web)
				defer undeploy(b, s, web.Name)
				ways = append(ways, timed([]string{"shoal", "swarm"}[i], func() time.Duration { return measure(b, s) }))
			}
			reportRatio(b, ways...)
		})
	}
	compare("IdleLeader", sleeper("web", 3), idleLeaderCPU)
	compare("FirstTask", sleeper("web", 3), firstTask)
	compare("Scale", sleeper("web", 1), func(b *testing.B, s *harness.Site) time.Duration { return scaleUp(b, s, tasks) })
	compare("Update", sleeper("web", tasks), rollingUpdate)

	// Each check starts processes, and both clusters run theirs all the time. With all tasks, that alone fills two cores.
	checked := sleeper("web", max(1, tasks/5))
	checked.UpdateConfig.Order = swarm.UpdateOrderStartFirst
	checked.TaskTemplate.ContainerSpec.Healthcheck = &container.HealthConfig{
		Test: []string{"CMD", "/bin/sleep", "0"}, Interval: 10 * time.Second,
	}
	compare("HealthChecks", checked, rollingUpdate)
}

// BenchmarkNetworkedTasks starts 60 tasks with an overlay and a published port, and as many
// containers directly on the engines: on a user-defined bridge, which has the embedded DNS
// server like an overlay, and on the default bridge, which does not.
func BenchmarkNetworkedTasks(b *testing.B) {
	const tasks = 60
	s := harness.FormSite(b, 3, 3)
	harness.Shoal(b, s.Host(1), "network", "create", "front")
	web := sleeper("web", tasks)
	web.TaskTemplate.Networks = []swarm.NetworkAttachmentConfig{{Target: "front"}}
	web.EndpointSpec = &swarm.EndpointSpec{Ports: []swarm.PortConfig{{TargetPort: 8080, PublishedPort: 8080}}}
	for _, h := range s.Hosts() {
		harness.EngineDocker(b, h, "network", "create", "plain")
	}
	reportRatio(b,
		timed("shoal", func() time.Duration {
			defer undeploy(b, s, "web")
			return deploy(b, s, web)
		}),
		timed("user-bridge", func() time.Duration { return runOnEngines(b, s, "plain", tasks) }),
		timed("default-bridge", func() time.Duration { return runOnEngines(b, s, "bridge", tasks) }))
}

// BenchmarkCommandStart runs shoal --version and docker --version.
func BenchmarkCommandStart(b *testing.B) {
	version := func(program string) func() time.Duration {
		return func() time.Duration {
			var times []time.Duration
			for range 21 {
				began := time.Now()
				harness.Must(b, exec.CommandContext(b.Context(), program, "--version").Run())
				times = append(times, time.Since(began))
			}
			return harness.Median(times)
		}
	}
	reportRatio(b, timed("shoal", version(harness.ShoalBin(b))), timed("docker", version("docker")))
}

func timed(name string, measure func() time.Duration) harness.Way {
	return harness.Way{Name: name, Measure: func(string) float64 { return harness.Milliseconds(measure()) }}
}

// reportRatio compares the first way with each of the others.
func reportRatio(b *testing.B, ways ...harness.Way) {
	b.Helper()
	figures := harness.Interleave(b, 0, ways...)
	figures.Report(b, 1, "ms")
	for _, baseline := range ways[1:] {
		b.ReportMetric(figures.Ratio(ways[0].Name, baseline.Name), "ratio-"+baseline.Name)
	}
}

func sleeper(name string, replicas int) swarm.ServiceSpec {
	spec := harness.Spec(name, uint64(replicas), "/bin/sleep", "1000000")
	spec.TaskTemplate.ContainerSpec.StopGracePeriod = new(time.Duration(0))
	spec.UpdateConfig = &swarm.UpdateConfig{Parallelism: 10, Monitor: time.Millisecond}
	return spec
}

func deploy(b *testing.B, s *harness.Site, spec swarm.ServiceSpec) time.Duration {
	b.Helper()
	api, began := s.API[s.Host(1)], time.Now()
	harness.Create(b, api, spec)
	awaitReplicas(b, api, spec)
	return time.Since(began)
}

func undeploy(b *testing.B, s *harness.Site, name string) {
	b.Helper()
	harness.Must(b, s.API[s.Host(1)].ServiceRemove(b.Context(), name))
	// Stopped containers count too: their removal would slow down the next measurement.
	all := container.ListOptions{All: true, Filters: filters.NewArgs(filters.Arg("label", "com.docker.swarm.service.name="+name))}
	for _, engine := range s.Engines {
		harness.Must(b, lab.WaitFor(b.Context(), harness.Patience, "the removal of "+name, func() (string, bool) {
			list, err := engine.ContainerList(b.Context(), all)
			return fmt.Sprint(len(list), err), err == nil && len(list) == 0
		}))
	}
}

// timeChange returns how long the service web takes to run all replicas of a changed spec.
func timeChange(b *testing.B, s *harness.Site, change func(*swarm.ServiceSpec)) time.Duration {
	b.Helper()
	api, began := s.API[s.Host(1)], time.Now()
	var changed swarm.ServiceSpec
	harness.Update(b, api, "web", func(spec *swarm.ServiceSpec) {
		change(spec)
		changed = *spec
	})
	awaitReplicas(b, api, changed)
	return time.Since(began)
}

// awaitReplicas polls at a fixed rate, so that both clusters get the same load.
func awaitReplicas(b *testing.B, api *client.Client, spec swarm.ServiceSpec) {
	b.Helper()
	want, env := int(*spec.Mode.Replicated.Replicas), spec.TaskTemplate.ContainerSpec.Env
	current := filters.NewArgs(filters.Arg("service", spec.Name), filters.Arg("desired-state", "running"))
	for began := time.Now(); time.Since(began) < 10*time.Minute; {
		harness.Hold(b, time.Duration(5+want)*time.Millisecond) // a longer list costs more
		tasks, err := api.TaskList(b.Context(), swarm.TaskListOptions{Filters: current})
		harness.Must(b, err)
		tasks = slices.DeleteFunc(tasks, func(t swarm.Task) bool {
			return t.Status.State != swarm.TaskStateRunning || !slices.Equal(t.Spec.ContainerSpec.Env, env)
		})
		if len(tasks) == want {
			return
		}
	}
	b.Fatalf("%s does not run %d tasks", spec.Name, want)
}

func firstTask(b *testing.B, s *harness.Site) time.Duration {
	b.Helper()
	var times []time.Duration
	for range 3 {
		times = append(times, deploy(b, s, sleeper("first", 1)))
		undeploy(b, s, "first")
	}
	return harness.Median(times)
}

func scaleUp(b *testing.B, s *harness.Site, tasks int) time.Duration {
	b.Helper()
	took := timeChange(b, s, func(spec *swarm.ServiceSpec) { spec.Mode.Replicated.Replicas = new(uint64(tasks)) })
	undeploy(b, s, "web")
	deploy(b, s, sleeper("web", 1))
	return took
}

func rollingUpdate(b *testing.B, s *harness.Site) time.Duration {
	b.Helper()
	env := []string{fmt.Sprint("VERSION=", time.Now().UnixNano())}
	took := timeChange(b, s, func(spec *swarm.ServiceSpec) { spec.TaskTemplate.ContainerSpec.Env = env })
	awaitState(b, s.API[s.Host(1)], "web", swarm.UpdateStateCompleted)
	harness.RemoveExited(b, s)
	return took
}

// idleLeaderCPU returns the CPU time that the leading daemon uses in 10 s.
func idleLeaderCPU(b *testing.B, s *harness.Site) time.Duration {
	b.Helper()
	leader := s.Leader(b, s.Host(1))
	process := leader.Engine()
	if !s.Swarm {
		process = leader.Daemon()
		b.ReportMetric(harness.Metric(b, leader, "process_resident_memory_bytes")/(1<<20), "MiB-shoal")
	}
	before := cpuTime(b, process)
	harness.Hold(b, 10*time.Second)
	return cpuTime(b, process) - before
}

func cpuTime(b *testing.B, p *lab.Process) time.Duration {
	b.Helper()
	used, err := harness.CPUTime(p.PID())
	harness.Must(b, err)
	return used
}

// runOnEngines starts containers, eight at a time on each engine, and removes them after the clock has stopped.
func runOnEngines(b *testing.B, s *harness.Site, network container.NetworkMode, n int) time.Duration {
	b.Helper()
	each := func(do func(engine *client.Client, name string) error) {
		var group errgroup.Group
		group.SetLimit(8 * len(s.Hosts()))
		for i := range n {
			group.Go(func() error { return do(s.Engines[s.Host(1+i%len(s.Hosts()))], "direct"+strconv.Itoa(i)) })
		}
		harness.Must(b, group.Wait())
	}
	defer each(func(engine *client.Client, name string) error {
		return engine.ContainerRemove(b.Context(), name, container.RemoveOptions{Force: true})
	})
	began := time.Now()
	each(func(engine *client.Client, name string) error {
		config := &container.Config{Image: harness.Image, Entrypoint: []string{"/bin/sleep", "1000000"}}
		host := &container.HostConfig{NetworkMode: network}
		if _, err := engine.ContainerCreate(b.Context(), config, host, nil, nil, name); err != nil {
			return err
		}
		return engine.ContainerStart(b.Context(), name, container.StartOptions{})
	})
	return time.Since(began)
}
