package autoscaler_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/ingress"
	"shoal/api/rollout"
	"shoal/api/usage"
)

// routed is a service whose only entry is a route.
func routed(policy string) api.ServiceSpec {
	s := spec(policy, 1)
	s.Labels[ingress.Label], s.EndpointSpec = "web.test:80,tls=off", nil
	return s
}

// traffic sets the requests of both nodes together.
func (c *cluster) traffic(rps, inFlight int, latency time.Duration) {
	r := usage.Requests{Revision: 1, InFlight: inFlight / 2}
	for range rps * int(usage.RecentWindow/second) / 2 {
		r.Recent.Observe(latency, false)
	}
	c.set(func(w *world) { w.requests = r })
}

func TestRequestSignalsNeedARoute(t *testing.T) {
	run(t, func(c *cluster) {
		s := routed("inflight=5,max=2")
		c.post("/services/create", s)
		s.Labels[ingress.Label] = "web.test,redirect=/new,tls=off"
		_, err := c.send(s)
		c.contains(fmt.Sprint(err), "inflight: only requests through a route")
	})
}

func TestScalesOnRequests(t *testing.T) {
	run(t, func(c *cluster) {
		c.traffic(140, 0, 0)
		c.post("/services/create", routed("rps=50,inflight=10,min=0,max=8,idle=1s,down-window=5s"))
		c.after(10*second, 3)
		c.traffic(140, 40, 0)
		c.after(10*second, 4)
		c.contains(c.status(), "rps 35/50 inflight 10/10")
		c.traffic(0, 0, 0)
		c.after(minute, 0)
	})
}

func TestSilentProxyPreventsScaleDown(t *testing.T) {
	run(t, func(c *cluster) {
		c.traffic(200, 0, 0)
		c.post("/services/create", routed("rps=50,max=8,down-window=0s"))
		c.after(10*second, 4)
		c.set(func(w *world) { w.silent = "h2" })
		c.after(minute, 4)
		c.contains(c.status(), "does not report requests")
	})
}

func TestLatencyOnlyScalesUp(t *testing.T) {
	run(t, func(c *cluster) {
		c.traffic(4, 0, 10*second)
		c.post("/services/create", routed("rps=50,p95=250ms,max=8,down-window=5s"))
		c.after(minute, 1) // too few requests
		c.traffic(10, 0, 10*second)
		c.after(8*second, 2)
		c.after(10*second, 4)
		c.traffic(200, 0, 0)
		c.after(minute, 4)
		c.traffic(10, 0, 250*time.Millisecond)
		c.after(minute, 1)
		c.contains(c.status(), "p95 256ms/250ms")
	})
}

func TestOnlyGrowsDuringCanary(t *testing.T) {
	run(t, func(c *cluster) {
		c.traffic(100, 0, 0)
		s := routed("rps=50,cpu=100%,min=0,max=8,idle=10s,down-window=5s")
		s.Labels[rollout.CanaryLabel] = "10%,manual"
		c.post("/services/create", s)
		c.after(minute, 2)
		c.update(func(s *swarm.ServiceSpec) { s.TaskTemplate.ContainerSpec.Image = "next" })
		c.load(4.5) // 1.5 for each task, of which two are active
		c.after(4*second, 3)
		c.load(0)
		c.traffic(0, 0, 0)
		c.after(minute, 3)
		c.contains(c.status(), "only scales up until the update is promoted")
	})
}
