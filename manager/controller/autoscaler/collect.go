package autoscaler

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/autoscale"
	"shoal/api/usage"
	"shoal/core/taskstate"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

const (
	externalInterval = 4 * time.Second
	webhookInterval  = 30 * time.Second // between deliveries that fail
	// nodeBudget is the least time per node request, which slows polling in large clusters.
	nodeBudget = 5 * time.Millisecond
	// responseWait is how long a round waits for its calls. Later results serve the next round.
	responseWait = 500 * time.Millisecond
	// maxSampleAge is how long a result is used after the next one was due.
	maxSampleAge = 10 * time.Second
)

// inputs are the samples of one round.
type inputs struct {
	tasks    map[string]usage.Task
	traffic  map[string]traffic          // by service ID
	requests map[string][]usage.Requests // by service ID
	nodes    int                         // that reported traffic
	silent   string                      // a ready node that did not; empty if all did
	external map[signalKey]result[float64]
	webhooks map[string]result[struct{}] // by notification ID
}

// traffic is the sum of the nodes' counts, with the shortest idle time.
type traffic struct {
	usage.Traffic
	nodes int
}

// signalKey lets services share an external signal.
type signalKey struct {
	source   autoscale.External // without its target
	secretID string
}

// collector makes the calls that policies need.
type collector struct {
	controller *Controller
	calls      sync.WaitGroup
	tasks      map[string]usage.Task // reused by each round
	nodes      *poller[string, usage.Report]
	external   *poller[signalKey, float64]
	webhooks   *poller[string, struct{}]
}

func newCollector(controller *Controller) *collector {
	c := &collector{controller: controller, tasks: map[string]usage.Task{}}
	c.nodes, c.external, c.webhooks = newPoller[string, usage.Report](&c.calls), newPoller[signalKey, float64](&c.calls), newPoller[string, struct{}](&c.calls)
	return c
}

func (c *collector) collect(ctx context.Context, v *state.View, services []*tracked) *inputs {
	var pending []<-chan struct{}
	nodes := nodesToPoll(v, services)
	every := max(interval/2, time.Duration(len(nodes))*nodeBudget)
	for _, id := range nodes {
		pending = append(pending, c.nodes.poll(ctx, id, every, func(ctx context.Context) (usage.Report, error) {
			return c.controller.config.Usage(ctx, id)
		}))
	}
	for _, t := range services {
		for _, e := range t.policy.External {
			key, secret := keyOf(v, t.service, e)
			pending = append(pending, c.external.poll(ctx, key, externalInterval, func(ctx context.Context) (float64, error) {
				return fetch(ctx, c.controller.client, e, secret)
			}))
		}
		c.notify(ctx, v, t)
	}
	await(ctx, pending)
	clear(c.tasks)
	in := &inputs{tasks: c.tasks, traffic: map[string]traffic{}, external: c.external.results(), webhooks: c.webhooks.results()}
	in.requests = map[string][]usage.Requests{}
	reports := c.nodes.results()
	for _, id := range nodes {
		in.add(v.Node(id), reports[id], every+maxSampleAge)
	}
	return in
}

// nodesToPoll returns the ready nodes that run a sampled task, or all of them if
// connections or requests are counted.
func nodesToPoll(v *state.View, services []*tracked) []string {
	nodes, metered := map[string]bool{}, false
	for _, t := range services {
		metered = t.metered() || t.policy.RequestSignal() != ""
		if metered {
			break
		}
		if t.policy.CPU == (autoscale.Target{}) && t.policy.Memory == (autoscale.Target{}) {
			continue
		}
		for _, task := range t.live {
			if task.Status.State == taskstate.Running {
				nodes[task.NodeID] = true
			}
		}
	}
	if metered {
		for n := range v.Nodes() {
			nodes[n.ID] = true
		}
	}
	maps.DeleteFunc(nodes, func(id string, _ bool) bool {
		return v.Node(id) == nil || v.Node(id).Status.State != swarm.NodeStateReady
	})
	return slices.Sorted(maps.Keys(nodes))
}

func await(ctx context.Context, pending []<-chan struct{}) {
	ctx, cancel := context.WithTimeout(ctx, responseWait)
	defer cancel()
	for _, done := range pending {
		if done == nil {
			continue
		}
		select {
		case <-done:
		case <-ctx.Done():
			return
		}
	}
}

// add takes in a node's report. Task samples outlast a failed request, but connection
// counts do not, because they may put a service to sleep.
func (in *inputs) add(n *state.Node, r result[usage.Report], maxAge time.Duration) {
	fresh := time.Since(r.at) <= maxAge
	if fresh {
		for _, t := range r.value.Tasks {
			in.tasks[t.ID] = t
		}
	}
	if !fresh || r.err != nil {
		in.silent = cmp.Or(in.silent, n.Description.Hostname, n.ID)
		return
	}
	in.nodes++
	for _, requests := range r.value.Requests {
		in.requests[requests.ServiceID] = append(in.requests[requests.ServiceID], requests)
	}
	for _, t := range r.value.Traffic {
		sum := in.traffic[t.ServiceID]
		if sum.nodes == 0 || t.Idle < sum.Idle {
			sum.Idle = t.Idle
		}
		sum.Open, sum.Rate, sum.nodes = sum.Open+t.Open, sum.Rate+t.Rate, sum.nodes+1
		in.traffic[t.ServiceID] = sum
	}
}

func keyOf(v *state.View, s *state.Service, e autoscale.External) (signalKey, *state.Secret) {
	e.PerReplica, e.Target = 0, 0
	if e.Secret == "" {
		return signalKey{source: e}, nil
	}
	secret := query.AutoscaleSecret(v, s, e.Secret)
	if secret == nil {
		return signalKey{source: e}, nil
	}
	return signalKey{e, secret.ID}, secret
}

func notificationID(a *state.Autoscaler) string {
	return fmt.Sprintf("%s-%d", a.ServiceID, a.Shortfall.Since.UnixMilli())
}

// notify delivers a stored shortfall until the webhook accepts it.
func (c *collector) notify(ctx context.Context, v *state.View, t *tracked) {
	hook, a := t.policy.Webhook, v.Autoscaler(t.service.ID)
	if hook.URL == "" || a == nil || a.Shortfall == nil || a.Shortfall.AtQuota || a.Notified.Equal(a.Shortfall.Since) {
		return
	}
	n := autoscale.Notification{
		ID: notificationID(a), ClusterID: v.Cluster().ID, ServiceID: a.ServiceID, Service: t.service.Spec.Name,
		Message: a.Shortfall.String(), Shortfall: *a.Shortfall,
	}
	secret := query.AutoscaleSecret(v, t.service, hook.Secret)
	c.webhooks.poll(ctx, n.ID, webhookInterval, func(ctx context.Context) (struct{}, error) {
		err := deliver(ctx, c.controller.client, hook, secret, n)
		if err != nil {
			c.controller.metrics.webhookFailures.Inc()
			c.controller.config.Log.Warn("autoscaling webhook failed", "service", n.Service, "error", err)
		}
		return struct{}{}, err
	})
}
