package problem_test

import (
	"errors"
	"testing/synctest"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/autoscale"
	"shoal/api/failure"
	"shoal/api/jobspec"
	"shoal/api/notify"
	"shoal/api/stackspec"
	"shoal/core/taskstate"
	"shoal/manager/controller"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func putting(objects ...state.Object) func(*cluster) {
	return func(c *cluster) { c.Put(objects...) }
}

func reporting(change func(*reports)) func(*cluster) {
	return func(c *cluster) { c.report(change) }
}

func silenceNodes(c *cluster) { c.report(func(r *reports) { r.isSilent = true }) }
func resetReports(c *cluster) { c.report(func(r *reports) { *r = reports{} }) }

func comparing(stateDiffers map[string]bool) func(*cluster) {
	return reporting(func(r *reports) {
		r.peers = []query.Peer{{NodeID: "n2", Reachable: true}}
		r.stateDiffers = stateDiffers
	})
}

func downNode(id string) *state.Node {
	return statetest.Node(id, statetest.Down, func(n *state.Node) { n.Status.Message = "heartbeat failure" })
}

func nodeScenarios() []scenario {
	return []scenario{{
		name: "node", kind: notify.NodeDown, check: "nodes", audience: "all", delay: 30 * time.Second,
		raise: func(c *cluster) { c.Put(downNode("n2")) }, repair: putting(statetest.Node("n2")),
	}, {
		name: "quorum", kind: notify.QuorumLost, check: "quorum", audience: "all", delay: 10 * time.Second, isLocal: true,
		raise: reporting(func(r *reports) { r.hasNoLeader = true }), repair: resetReports,
	}, {
		name: "manager", kind: notify.ManagerFailing, check: "nodes", audience: "all", delay: 3 * time.Minute,
		raise:   reporting(func(r *reports) { r.peers = []query.Peer{{NodeID: "n2", Reachable: true, WriteFailed: true}} }),
		obscure: func(c *cluster) { c.Put(downNode("n2")) },
		repair: func(c *cluster) {
			c.Put(statetest.Node("n2"))
			resetReports(c)
		},
	}, {
		name: "diverged state", kind: notify.ManagerFailing, check: "nodes", audience: "all", delay: 3 * time.Minute,
		raise: comparing(map[string]bool{"n2": true}), obscure: comparing(nil), repair: comparing(map[string]bool{"n2": false}),
	}, {
		name: "disk", kind: notify.DiskFull, check: "nodes", audience: "all", delay: 3 * time.Minute,
		raise: reporting(func(r *reports) { r.diskPercent = 91 }), obscure: silenceNodes, repair: resetReports,
	}, {
		name: "node certificate", kind: notify.CertificateExpiring, check: "nodes", audience: "all", delay: time.Minute,
		raise: reporting(func(r *reports) { r.isRenewalLate = true }), obscure: silenceNodes, repair: resetReports,
	}, {
		name: "controller", kind: notify.ControllerFailing, check: "controllers", delay: 30 * time.Second, repair: resetReports,
		raise: reporting(func(r *reports) {
			r.failures = []controller.Failure{{Controller: "allocator", Object: controller.Object{Kind: "service", ID: "web"}, Err: errors.New("broken")}}
		}),
	}, {
		name: "destination", kind: notify.DestinationFailing, check: "notifications", delay: 3 * time.Minute,
		raise: func(c *cluster) { c.Put(destination("broken"), downNode("n2")) },
		// It has nothing new to be sent, but has still not been told.
		obscure: func(c *cluster) { c.Put(statetest.Node("n2")) },
		repair:  func(c *cluster) { c.Apply(state.Delete(state.KindDestination, "broken")) },
	}}
}

func unplaced(t *state.Task) {
	t.NodeID = ""
	t.Status = taskstate.Status{State: taskstate.Pending, Err: "no suitable node"}
}

// sleep is what the autoscaler does to an idle service.
func sleep(c *cluster) {
	c.putWeb(0, func(s *state.Service) { s.Autoscale = &autoscale.Policy{Max: 2, Mode: autoscale.On} })
	c.Apply(state.Delete(state.KindTask, "t1"))
}

func serviceScenarios() []scenario {
	serve := func(c *cluster) {
		c.putWeb(1, nil)
		c.Put(webTask("t1", 1))
	}
	return []scenario{{
		name: "down", kind: notify.ServiceDown, check: "services", audience: "shop", delay: time.Minute,
		raise: putting(webTask("t1", 1, unplaced)), obscure: sleep, repair: serve,
	}, {
		name: "crashing", kind: notify.ServiceCrashing, check: "services", audience: "shop",
		raise: func(c *cluster) {
			now := time.Now()
			c.Put(&state.FailureCount{Subject: "web", Crashes: []time.Time{now, now, now}, CrashedRevision: 1, Last: failure.Failure{Message: "exit 3"}})
		},
		obscure: sleep, repair: serve,
	}, {
		name: "degraded", kind: notify.ServiceDegraded, check: "services", audience: "shop", delay: 5 * time.Minute,
		raise: func(c *cluster) {
			c.putWeb(2, nil)
			c.Put(webTask("t2", 2, unplaced))
		},
		obscure: putting(webTask("t1", 1, unplaced)), repair: putting(webTask("t1", 1), webTask("t2", 2)),
	}, {
		name: "exited", kind: notify.ServiceExited, check: "services", audience: "shop",
		raise: func(c *cluster) {
			deployed := state.StackRevision{Stack: "shop", Number: 1, Outcome: stackspec.Deployed, EndedAt: time.Now()}
			c.Put(new(deployed))
			synctest.Sleep(time.Millisecond)
			web, revision := statetest.Service("web", 1, statetest.InStack("shop"), func(s *swarm.ServiceSpec) {
				s.Labels[stackspec.RunOnceLabel] = "true"
				s.TaskTemplate.RestartPolicy = &swarm.RestartPolicy{Condition: swarm.RestartPolicyConditionOnFailure}
			})
			c.Put(web, revision, webTask("t1", 1, func(t *state.Task) {
				t.Desired = taskstate.Shutdown
				t.Status.State = taskstate.Complete
			}))
			synctest.Sleep(time.Millisecond)
			withInputs := *c.View().StackRevision("shop", 1) // as after a deploy without changes from another checkout
			withInputs.Inputs = &stackspec.Inputs{}
			c.Put(&withInputs)
		},
		repair: serve,
	}, {
		name: "deploy", kind: notify.DeployFailed, check: "deploys", audience: "shop",
		raise: func(c *cluster) {
			failed := failure.Failure{Stack: "shop", At: time.Now(), Message: "its tasks keep failing"}
			c.Put(&state.Stack{Name: "shop", Phase: stackspec.RolledBack}, &state.FailureCount{Subject: state.StackSubject("shop"), Deploy: failed})
		},
		repair: putting(&state.FailureCount{Subject: state.StackSubject("shop")}),
	}, {
		name: "autoscaler", kind: notify.AutoscalerFailing, check: "autoscaling", audience: "shop", delay: time.Minute,
		raise: func(c *cluster) {
			c.putWeb(1, func(s *state.Service) { s.Autoscale = &autoscale.Policy{Min: 1, Max: 2, Mode: autoscale.On} })
			c.Put(&state.Autoscaler{ServiceID: "web", Failure: "http: connection refused"})
		},
		repair: putting(&state.Autoscaler{ServiceID: "web"}),
	}}
}

func putJob(c *cluster, last jobspec.Status) {
	job, revision := statetest.Service("dump", 1, statetest.InStack("shop"), func(s *swarm.ServiceSpec) {
		s.Mode = swarm.ServiceMode{ReplicatedJob: &swarm.ReplicatedJob{MaxConcurrent: new(uint64(1)), TotalCompletions: new(uint64(1))}}
	})
	job.JobStatus = &swarm.JobStatus{}
	c.Put(job, revision, &state.Job{ServiceID: "dump", NextNumber: 1, Last: last})
}

func jobTask(options ...func(*state.Task)) *state.Task {
	t := statetest.Task("d1", "dump", 0, "n1", statetest.Desired(taskstate.Complete))
	t.JobIteration = &swarm.Version{}
	for _, change := range options {
		change(t)
	}
	return t
}

func jobScenarios() []scenario {
	return []scenario{{
		name: "failed job", kind: notify.JobFailed, check: "jobs", audience: "shop",
		raise: func(c *cluster) {
			putJob(c, jobspec.Status{State: jobspec.Failed, Message: "exit code 3"})
			c.Put(&state.FailureCount{Subject: "dump", Last: failure.Failure{At: time.Now()}})
		},
		obscure: func(c *cluster) { putJob(c, jobspec.Status{State: jobspec.Stopped}) },
		repair: func(c *cluster) {
			putJob(c, jobspec.Status{State: jobspec.Succeeded})
			c.Put(&state.FailureCount{Subject: "dump", LastSuccess: time.Now()})
		},
	}, {
		name: "job without a node", kind: notify.JobBlocked, check: "jobs", audience: "shop", delay: 5 * time.Minute,
		raise: func(c *cluster) {
			putJob(c, jobspec.Status{State: jobspec.Succeeded})
			c.Put(jobTask(unplaced))
		},
		obscure: putting(jobTask(unplaced, statetest.Desired(taskstate.Shutdown), statetest.Observed(taskstate.Shutdown))),
		repair:  putting(jobTask()),
	}}
}
