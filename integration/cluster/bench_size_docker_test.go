//go:build docker

package cluster

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/integration/harness"
	"shoal/integration/lab"
)

// idleCost is what a cluster uses while nothing happens.
type idleCost struct {
	cpu       float64 // percent of a core, for the whole machine
	memory    float64 // anonymous MiB per host
	workerCPU float64 // percent of a core, for the median worker with its engine
	packets   float64 // per second, for the median worker
}

// sizeCost is what BenchmarkClusterSize measures of one cluster.
type sizeCost struct {
	globalStart time.Duration
	idle        idleCost
	encrypted   idleCost // with a route and --encrypt all; only for shoal
}

// BenchmarkClusterSize runs Swarm and shoal in turn on 5 hosts and on 50, or SHOAL_HOSTS, with a task on each host
// and an overlay network. It counts the whole machine, so nothing else may run.
func BenchmarkClusterSize(b *testing.B) {
	const fewHosts = 5
	var small sizeCost
	for _, hosts := range slices.Compact([]int{fewHosts, harness.Setting(b, "SHOAL_HOSTS", 50)}) {
		var baseline sizeCost
		b.Run(fmt.Sprint("hosts=", hosts, "/swarm"), func(b *testing.B) {
			baseline = measureCluster(b, hosts, harness.FormSwarmSite)
		})
		b.Run(fmt.Sprint("hosts=", hosts, "/shoal"), func(b *testing.B) {
			cost := measureCluster(b, hosts, func(b *testing.B, hosts, managers int) *harness.Site {
				b.Helper()
				return harness.FormSite(b, hosts, managers)
			})
			reportRatio(b, cost.idle.cpu, baseline.idle.cpu, "cpu/swarm")
			reportRatio(b, cost.idle.memory, baseline.idle.memory, "memory/swarm")
			reportRatio(b, cost.globalStart.Seconds(), baseline.globalStart.Seconds(), "start/swarm")
			reportRatio(b, cost.encrypted.cpu, cost.idle.cpu, "cpu-encrypted/plain")
			reportRatio(b, cost.idle.workerCPU, small.idle.workerCPU, "worker-cpu/5-hosts")
			reportRatio(b, cost.idle.packets, small.idle.packets, "packets/5-hosts")
			small = cost
		})
	}
}

// reportRatio reports nothing if the baseline was not measured.
func reportRatio(b *testing.B, value, baseline float64, unit string) {
	b.Helper()
	if baseline > 0 {
		b.ReportMetric(value/baseline, unit)
	}
}

func measureCluster(b *testing.B, hosts int, form func(b *testing.B, hosts, managers int) *harness.Site) (cost sizeCost) {
	b.Helper()
	managers := lab.Managers(hosts)
	memoryBefore := harness.MachineAnonymous(b)
	s := form(b, hosts, managers)
	workers := s.Hosts()[managers:]
	for _, h := range s.Hosts()[:managers] {
		if s.Swarm {
			h.Engine().Favor()
		} else {
			h.Daemon().Favor()
		}
	}
	cost.globalStart = startGlobalServices(b, s)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(cost.globalStart.Seconds(), "s-start")

	cost.idle = measureIdle(b, s, workers, memoryBefore)
	b.Logf("idle: %+v", cost.idle) // a later failure discards the metrics
	b.ReportMetric(cost.idle.cpu, "%core")
	b.ReportMetric(cost.idle.memory, "MiB/host")
	b.ReportMetric(cost.idle.workerCPU, "%core-worker")
	b.ReportMetric(cost.idle.packets, "packets/s-worker")
	if s.Swarm {
		return cost
	}
	harness.Shoal(b, s.Host(1), "update", "--encrypt", "all")
	awaitQuiet(b)
	harness.Shoal(b, s.Host(1), "service", "update", "-q", "--no-resolve-image", "--route-add", "web.test:8080,tls=off", "web")
	for _, h := range s.Hosts() {
		harness.WaitFor(b, "the route on "+h.Name, func() (string, bool) {
			page, err := h.Run(b.Context(), "curl", "-fsS", "-m", "5", "-H", "Host: web.test", "http://"+h.Addr)
			return fmt.Sprint(page, err), err == nil
		})
	}
	cost.encrypted = measureIdle(b, s, workers, memoryBefore)
	b.ReportMetric(cost.encrypted.cpu, "%core-encrypted")
	b.ReportMetric(cost.encrypted.memory, "MiB/host-encrypted")
	return cost
}

// startGlobalServices returns the median time to start a global service on a new network, and leaves the last one running.
func startGlobalServices(b *testing.B, s *harness.Site) time.Duration {
	b.Helper()
	const rounds = 3
	api := s.API[s.Host(1)]
	var times []time.Duration
	for round := range rounds {
		if round > 0 {
			harness.Must(b, api.ServiceRemove(b.Context(), "web"))
			s.AwaitEmpty(b, "web")
		}
		awaitQuiet(b)
		created, err := api.NetworkCreate(b.Context(), fmt.Sprint("front", round), network.CreateOptions{Driver: "overlay"})
		harness.Must(b, err)
		web := harness.Spec("web", 0, "/bin/web", "serve")
		web.Mode = swarm.ServiceMode{Global: &swarm.GlobalService{}}
		web.TaskTemplate.Networks = []swarm.NetworkAttachmentConfig{{Target: created.ID}}
		// Swarm's virtual IPs need IPVS, which not every kernel has.
		web.EndpointSpec = &swarm.EndpointSpec{Mode: swarm.ResolutionModeDNSRR}
		began := time.Now()
		harness.Create(b, api, web)
		awaitTaskOnEachHost(b, s)
		times = append(times, time.Since(began))
	}
	b.Logf("global services started in %v", times)
	return harness.Median(times)
}

// awaitTaskOnEachHost polls at a fixed rate, so that both clusters get the same load.
func awaitTaskOnEachHost(b *testing.B, s *harness.Site) {
	b.Helper()
	for began := time.Now(); time.Since(began) < 10*time.Minute; {
		harness.Hold(b, time.Duration(5*len(s.Hosts()))*time.Millisecond)
		tasks, _ := harness.TasksOf(b, s.API[s.Host(1)], "web") // an overloaded cluster may have no leader for a moment
		running := slices.DeleteFunc(tasks, func(t swarm.Task) bool { return t.Status.State != swarm.TaskStateRunning })
		if len(running) == len(s.Hosts()) {
			return
		}
	}
	b.Fatal("the global service does not run on every host")
}

// awaitQuiet waits until the previous step has stopped keeping the machine busy, for at most a minute.
func awaitQuiet(b *testing.B) {
	b.Helper()
	const sample = 2 * time.Second
	for began := time.Now(); time.Since(began) < time.Minute; {
		before := harness.MachineCPUTime(b)
		harness.Hold(b, sample)
		if harness.MachineCPUTime(b)-before < sample {
			return
		}
	}
}

// measureIdle takes two minutes, which cover the audits and one garbage collection of every idle Go program.
func measureIdle(b *testing.B, s *harness.Site, workers []*lab.Host, memoryBefore float64) idleCost {
	b.Helper()
	const sampledWorkers = 5
	awaitQuiet(b)
	period := harness.BenchTime(b, 2*time.Minute)
	harness.Hold(b, period/4)
	workers = workers[:min(len(workers), sampledWorkers)]
	cpu := make([]time.Duration, len(workers))
	packets := make([]uint64, len(workers))
	workersBegan := time.Now()
	for i, h := range workers {
		cpu[i] = harness.HostCPUTime(b, h)
		packets[i] = harness.HostPackets(b, h)
	}
	machineBefore := harness.MachineCPUTime(b)
	harness.Hold(b, period)
	machine := harness.MachineCPUTime(b) - machineBefore
	workersSeconds := time.Since(workersBegan).Seconds()
	for i, h := range workers {
		cpu[i] = harness.HostCPUTime(b, h) - cpu[i]
		packets[i] = harness.HostPackets(b, h) - packets[i]
	}
	return idleCost{
		cpu:       100 * machine.Seconds() / period.Seconds(),
		memory:    (harness.MachineAnonymous(b) - memoryBefore) / float64(len(s.Hosts())),
		workerCPU: 100 * harness.Median(cpu).Seconds() / workersSeconds,
		packets:   float64(harness.Median(packets)) / workersSeconds,
	}
}
