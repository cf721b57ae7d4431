package api_test

import (
	"fmt"
	"testing"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// largeStack has n services of two tasks each, on one network.
func largeStack(n int) (s stackspec.Spec) {
	for i := range n {
		w := webSpec(fmt.Sprintf("app_%03d", i), 2)
		w.TaskTemplate.Networks = []swarm.NetworkAttachmentConfig{{Target: "app_default"}}
		w.TaskTemplate.ContainerSpec.Env = []string{"A=1", "B=2", "C=3"}
		s.Services = append(s.Services, stackspec.Service{ServiceSpec: w})
	}
	s.Networks = []network.CreateRequest{{Name: "app_default", CreateOptions: network.CreateOptions{IPAM: &network.IPAM{Config: []network.IPAMConfig{{Subnet: "10.9.0.0/20"}}}}}}
	return s
}

func tenNodes() *statetest.Store {
	objs := []state.Object{clusterObject()}
	for i := range 10 {
		objs = append(objs, statetest.Node(fmt.Sprintf("n%d", i)))
	}
	return statetest.New(objs...)
}

// BenchmarkDeployStack: a stack of 200 services, from the request until each of
// its 400 tasks has a node. The bound is 3 s.
func BenchmarkDeployStack(b *testing.B) {
	spec := largeStack(200)
	for b.Loop() {
		live(b, tenNodes(), func(w world) {
			if _, err := w.deploy(stackspec.Deploy{Spec: spec}); err != nil {
				b.Fatal(err)
			}
			for assigned := 0; assigned < 400; {
				changed := w.store.Changed()
				assigned = 0
				for t := range w.store.View().Tasks() {
					if t.Status.State >= taskstate.Assigned {
						assigned++
					}
				}
				if assigned < 400 {
					<-changed
				}
			}
		})
	}
}

// BenchmarkRedeployStack: the same stack again, of which nothing differs. The
// bound is 500 ms.
func BenchmarkRedeployStack(b *testing.B) { benchmarkAgain(b, false) }

// BenchmarkPlanStack: the plan for another image in all of them, nodes included.
func BenchmarkPlanStack(b *testing.B) { benchmarkAgain(b, true) }

func benchmarkAgain(b *testing.B, plan bool) {
	d := stackspec.Deploy{Spec: largeStack(200), Plan: plan}
	live(b, tenNodes(), func(w world) {
		if _, err := w.deploy(stackspec.Deploy{Spec: d.Spec}); err != nil {
			b.Fatal(err)
		}
		if plan {
			for i := range d.Spec.Services {
				d.Spec.Services[i].TaskTemplate.ContainerSpec.Image = "web:2"
			}
		}
		for b.Loop() {
			if p, err := w.deploy(d); err != nil || p.Changed != plan {
				b.Fatalf("changed: %v, %v", p.Changed, err)
			}
		}
	})
}
