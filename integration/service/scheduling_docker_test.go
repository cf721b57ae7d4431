//go:build docker

package service

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/runspec"
	"shoal/integration/harness"
)

// An ordered service with a volume for each replica goes through a partitioned update, a
// blocked drain and a drain with its data, all from the command line.
func statefulService(t *testing.T, s *harness.Site) {
	via := s.Host(1)
	run := func(line string) string { return harness.Shoal(t, via, strings.Fields(line)...) }
	bySlot := func() map[int]swarm.Task {
		tasks := map[int]swarm.Task{}
		for _, task := range s.Converged(t, via, "db", 2) {
			tasks[task.Slot] = task
		}
		return tasks
	}
	run("volume create --per replica data")
	s.CreateService(t, "db", "--replicas 2 --identity db --order ordered --affinity apart=self --disruption min_available=2 "+
		"--update-monitor 1s --mount source=data,target=/data")
	before := bySlot()
	if before[1].NodeID == before[2].NodeID || before[2].CreatedAt.Before(before[1].UpdatedAt) {
		t.Errorf("the replicas share a node or started together: %+v", before)
	}
	harness.Contains(t, run("volume inspect data.0"), `"db.1"`)

	run("service update --quiet --no-resolve-image --wait-timeout 1m --env-add VERSION=2 --update-partition 1 db")
	if after := bySlot(); after[1].ID != before[1].ID || after[2].ID == before[2].ID {
		t.Errorf("partition 1 did not update only ordinal 1: %+v", after)
	}
	harness.Contains(t, run("service inspect --pretty db"), "Partition:\t1", "apart=db", "min_available=2")

	node := before[1].NodeID
	drained := harness.OnHost(t, via, "%s -H unix://%s node drain %s 2>&1", harness.ShoalBin(t), via.ShoalSocket(), node)
	harness.Contains(t, drained, "the disruption budget of service db keeps tasks")
	harness.Contains(t, run("why db"), "--disruption max_unavailable=1 db")
	if bySlot()[1].ID != before[1].ID {
		t.Error("the drain stopped a task in spite of the budget")
	}
	run("node activate " + node)
	run("service update --detach --no-resolve-image --disruption max_unavailable=1 db")
	run("node drain --with-data --wait-timeout 1m " + node)
	after := bySlot()
	if after[1].NodeID == node || after[1].NodeID == after[2].NodeID || len(after[1].Spec.ContainerSpec.Env) > 0 {
		t.Errorf("ordinal 0 should be on the third node at its old revision: %+v", after)
	}
	run("node activate " + node)
}

func taintsAndAffinity(t *testing.T, s *harness.Site) {
	via, other := s.Host(1), s.Host(2)
	runsOn := func(service string, here, there int) {
		t.Helper()
		harness.WaitFor(t, "the placement of "+service, func() (string, bool) {
			a, errA := s.Running(t, service, via)
			b, errB := s.Running(t, service, other)
			return fmt.Sprint(a, b, errA, errB), errA == nil && errB == nil && len(a) == here && len(b) == there
		})
	}
	s.CreateService(t, "web", "--replicas 2")
	runsOn("web", 1, 1)
	harness.Shoal(t, via, "node", "taint", other.Name, "gpu=a100:NoExecute")
	harness.Docker(t, via, "node", "update", "--label-add", "gpus=2", other.Name)
	harness.Contains(t, harness.Shoal(t, via, "node", "taint", other.Name), "gpu=a100:no-execute")
	harness.Contains(t, harness.Shoal(t, via, "node", "inspect", "--pretty", other.Name), "Taints:\n  gpu=a100:no-execute")
	runsOn("web", 2, 0)

	s.CreateService(t, "helper", "--tolerate gpu --affinity near=train")
	s.CreateService(t, "train", "--tolerate gpu --constraint node.labels.gpus>=1")
	s.CreateService(t, "agent", "--mode global")
	runsOn("train", 0, 1)
	runsOn("helper", 0, 1)
	runsOn("agent", 1, 0)
	harness.Shoal(t, via, "node", "taint", other.Name, "gpu-")
	runsOn("agent", 1, 1)
}

// The new task never listens on the port of its probe, so the old one must keep serving.
func updateWaitsForReadiness(t *testing.T, s *harness.Site) {
	via := s.Host(1)
	update := func(flags string) (string, error) {
		return via.Shoal(t.Context(), strings.Fields("service update --no-resolve-image --update-order start-first --update-monitor 1s "+flags+" web")...)
	}
	web := api.ServiceSpec{ServiceSpec: harness.Spec("web", 1), Run: &runspec.Spec{}}
	web.TaskTemplate.Placement = &swarm.Placement{Constraints: []string{"node.hostname==" + via.Name}}
	web.Run.Probes = &runspec.Probes{Readiness: &runspec.Probe{TCP: &runspec.TCPProbe{Port: 8080}, Period: time.Second}}
	harness.Post(t, s.API[via], "/services/create", web)
	_, err := update("--wait-timeout 1m")
	harness.Must(t, err)
	old := s.ContainerOf(t, via, "web")
	if out, err := update("--wait-timeout 6s --env-add ADDR=:9090"); err == nil || !strings.Contains(err.Error(), "has not converged") {
		t.Errorf("the update did not wait: %s %v", out, err)
	}
	if ids, err := s.Running(t, "web", via); err != nil || !slices.Contains(ids, old) {
		t.Errorf("the old container has stopped: %v %v", ids, err)
	}
	_, err = update("--wait-timeout 1m --env-add ADDR=:8080")
	harness.Must(t, err)
	s.Converged(t, via, "web", 1)
}
