package notifier

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/failure"
	"shoal/api/ingress"
	"shoal/api/jobspec"
	"shoal/api/notify"
	"shoal/api/stackspec"
	"shoal/api/usage"
	"shoal/core/taskstate"
	"shoal/manager/controller"
	"shoal/manager/controller/problem"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// cluster is also the transport, on which each host is a webhook receiver.
type cluster struct {
	*statetest.Store
	t        *testing.T
	notifier *Notifier
	problems *problem.Monitor
	stop     func()
	diskUsed atomic.Int64 // percent
	broken   atomic.Bool  // the host "flaky" rejects messages

	mu       sync.Mutex
	received []string
	flakyIDs []string
	// respond may refuse a message to a host, or take its time. Optional.
	respond func(*http.Request, *notify.Message) *http.Response
}

func destination(name string) *state.Destination {
	spec := notify.Spec{Name: name, Type: notify.Webhook, URL: "http://" + name + "/sesame", Secret: notify.NewSecret()}
	spec.Delay = notify.DefaultDelay
	return &state.Destination{Spec: spec}
}

// inCluster runs a notifier with the service db on the node n1.
func inCluster(t *testing.T, test func(*cluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{t: t, Store: statetest.New(&state.Cluster{FeatureLevel: state.Level}), stop: func() {}}
		c.Put(statetest.Service("db", 1))
		c.Put(destination("ops"), statetest.Node("n1"), task("n1", taskstate.Running))
		c.problems = c.newMonitor()
		c.notifier = c.newNotifier(c.problems)
		c.elect()
		defer func() { c.stop() }()
		c.want(time.Second)
		test(c)
	})
}

func (c *cluster) newMonitor() *problem.Monitor {
	return problem.New(problem.Config{
		Store: c.Store, Usage: c.report, Log: slog.New(slog.DiscardHandler), Failures: func() []controller.Failure { return nil },
		Proxy: func(context.Context, *state.Node) (ingress.Report, error) { return ingress.Report{Serving: true}, nil },
	})
}

func (c *cluster) newNotifier(problems *problem.Monitor) *Notifier {
	return New(Config{Store: c.Store, Problems: problems, Transport: c, Log: slog.New(slog.DiscardHandler)})
}

func task(node string, s taskstate.State) *state.Task {
	return statetest.Task("t1", "db", 1, node, statetest.Observed(s))
}

func (c *cluster) report(context.Context, string) (usage.Report, error) {
	return usage.Report{Host: usage.Host{Disks: []usage.Disk{{Path: "/", Total: 100, Free: 100 - c.diskUsed.Load()}}}}, nil
}

func (c *cluster) RoundTrip(r *http.Request) (*http.Response, error) {
	var m notify.Message
	if err := json.NewDecoder(r.Body).Decode(&m); err != nil {
		return nil, err
	}
	c.mu.Lock()
	respond := c.respond
	c.mu.Unlock()
	if respond != nil {
		if refusal := respond(r, &m); refusal != nil {
			return refusal, nil
		}
	}
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if r.Host == "flaky" {
		c.flakyIDs = append(c.flakyIDs, r.Header.Get("Webhook-Id"))
		if c.broken.Load() {
			return nil, io.ErrUnexpectedEOF
		}
	}
	c.received = append(c.received, brief(&m))
	return &http.Response{StatusCode: http.StatusNoContent, Body: http.NoBody}, nil
}

func brief(m *notify.Message) string {
	var items []string
	for _, p := range m.Data.Problems {
		items = append(items, fmt.Sprintf("%s %s %s", p.Status, p.Kind, p.Name))
	}
	return strings.Join(items, ", ")
}

// elect replaces the leader.
func (c *cluster) elect() {
	c.stop()
	ctx, cancel := context.WithCancel(c.t.Context())
	var running sync.WaitGroup
	for _, run := range []controller.Controller{c.problems.Run, c.notifier.Run} {
		running.Go(func() {
			if err := run(ctx); ctx.Err() == nil {
				c.t.Error(err)
			}
		})
		c.pass(time.Millisecond) // so that their rounds keep this order
	}
	c.stop = func() {
		cancel()
		running.Wait()
	}
}

func (c *cluster) pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// want checks the messages of the next period.
func (c *cluster) want(d time.Duration, messages ...string) {
	c.t.Helper()
	c.pass(d)
	c.mu.Lock()
	defer c.mu.Unlock()
	if !slices.Equal(c.received, messages) {
		c.t.Fatalf("received %q, want %q", c.received, messages)
	}
	c.received = nil
}

func TestOneMessageAtTheStartAndOneAtTheEnd(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.Put(statetest.Node("n1", statetest.Down, func(n *state.Node) { n.Status.Message = "heartbeat failure" }))
		c.want(70 * time.Second)
		c.elect()
		c.want(30*time.Second, "firing node.down n1, firing service.down db")
		for _, p := range query.Destinations(c.View())[0].Problems {
			if p.Cause == "" {
				c.t.Errorf("no explanation: %+v", p)
			}
		}
		c.elect()
		writes := c.View().Index()
		c.want(2 * time.Hour)
		if c.View().Index() != writes {
			c.t.Error("a lasting problem causes writes")
		}
		c.Put(statetest.Node("n1"))
		c.want(2*time.Hour, "resolved node.down n1, resolved service.down db")
		if left := c.View().Destination("ops").Delivery.Problems; len(left) > 0 {
			c.t.Errorf("left: %+v", left)
		}
	})
}

func TestAFailoverIsOneMessage(t *testing.T) {
	for outage, want := range map[time.Duration]string{
		32 * time.Second: "firing node.down n1",
		80 * time.Second: "firing node.down n1, resolved service.down db",
	} {
		inCluster(t, func(c *cluster) {
			c.Put(statetest.Node("n1", statetest.Down))
			c.want(outage)
			c.Put(statetest.Node("n2"), task("n2", taskstate.Running))
			c.want(time.Hour, want)
		})
	}
}

func TestOrdinaryOutagesSendNothing(t *testing.T) {
	stopped, _ := statetest.Service("db", 0)
	moving := task("n1", taskstate.Shutdown)
	moving.Volumes = []state.TaskVolume{{VolumeID: "data"}}
	for name, outage := range map[string]struct {
		lasts   time.Duration
		objects []state.Object
	}{
		"partition":      {25 * time.Second, []state.Object{statetest.Node("n1", statetest.Down)}},
		"maintenance":    {10 * time.Minute, []state.Object{statetest.Node("n1", statetest.Down, statetest.Drained)}},
		"slow pull":      {10 * time.Minute, []state.Object{task("n1", taskstate.Preparing)}},
		"scaled to zero": {time.Hour, []state.Object{stopped, task("n1", taskstate.Shutdown)}},
		"volume move":    {time.Hour, []state.Object{moving, &state.PersistentVolume{ID: "data", Held: true}}},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(c *cluster) {
				c.Put(outage.objects...)
				c.want(outage.lasts)
				c.Put(statetest.Node("n1"), task("n1", taskstate.Starting))
				c.want(20 * time.Second)
				c.Put(task("n1", taskstate.Running))
				c.want(5 * time.Minute)
			})
		})
	}
}

func TestFlapping(t *testing.T) {
	inCluster(t, func(c *cluster) {
		for range 20 {
			c.Put(statetest.Node("n2", statetest.Down))
			c.pass(3 * time.Minute)
			c.Put(statetest.Node("n2"))
			c.pass(3 * time.Minute)
		}
		c.want(0, "firing node.down n2", "resolved node.down n2", "firing node.down n2")
		c.want(time.Hour, "resolved node.down n2")
	})
}

func TestEachDestinationIsRetriedAlone(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.broken.Store(true)
		c.Put(destination("flaky"), statetest.Node("n2", statetest.Down))
		c.want(time.Hour, "firing node.down n2", "firing destination.failing flaky")
		if got := fmt.Sprint(query.Destinations(c.View())); !strings.Contains(got, "unexpected EOF") || strings.Contains(got, "sesame") {
			c.t.Errorf("want the error without the token: %s", got)
		}
		c.elect()
		c.broken.Store(false)
		c.want(time.Hour, "firing node.down n2", "resolved destination.failing flaky")
		if len(c.flakyIDs) > 20 || len(slices.Compact(c.flakyIDs)) != 1 {
			c.t.Errorf("attempts: %q", c.flakyIDs)
		}
	})
}

func TestDiskHysteresis(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.diskUsed.Store(88)
		c.want(10 * time.Minute)
		c.diskUsed.Store(91)
		c.want(10*time.Minute, "firing disk.full n1")
		c.diskUsed.Store(88)
		c.elect()
		c.want(10 * time.Minute)
		c.diskUsed.Store(80)
		c.want(10*time.Minute, "resolved disk.full n1")
	})
}

func TestDeploysAndNotices(t *testing.T) {
	inCluster(t, func(c *cluster) {
		fail := func() {
			c.Put(&state.FailureCount{Subject: "stack:shop", Deploy: failure.Failure{Stack: "shop", At: time.Now()}})
		}
		fail()
		c.want(2*time.Hour, "notice deploy.failed shop")
		c.elect()
		c.Put(destination("later"))
		c.want(5 * time.Minute)
		c.Apply(state.Delete(state.KindDestination, "later"))
		c.Put(&state.Stack{Name: "shop", Phase: stackspec.RolledBack})
		for range 2 {
			fail()
			c.want(5*time.Minute, "firing deploy.failed shop")
		}
		c.Put(&state.FailureCount{Subject: "stack:shop"})
		c.want(5*time.Minute, "resolved deploy.failed shop")
		fail()
		c.want(5*time.Minute, "firing deploy.failed shop")
		c.Apply(state.Delete(state.KindStack, "shop"))
		c.want(3*time.Hour, "resolved deploy.failed shop")
	})
}

func TestJobsCrashesAndCertificates(t *testing.T) {
	inCluster(t, func(c *cluster) {
		const day = 24 * time.Hour
		now, db := time.Now(), *c.View().Service("db")
		directory := c.View().RouteSettings().ACMEDirectory
		db.ActiveRoutes = []ingress.Route{{Host: "example.com", TLS: ingress.TLSAuto}}
		c.Put(statetest.Service("report", 1, func(s *swarm.ServiceSpec) { s.Mode = swarm.ServiceMode{GlobalJob: &swarm.GlobalJob{}} }))
		c.Put(&db, &state.Certificate{Host: "example.com", Directory: directory, NotAfter: now.Add(10 * day), RenewAt: now.Add(-20 * day)},
			&state.Job{ServiceID: "report", NextNumber: 1, Last: jobspec.Status{State: jobspec.Failed}},
			&state.FailureCount{Subject: "db", Crashes: []time.Time{now, now, now}, CrashedRevision: db.Revision})
		c.want(2*time.Minute, "firing service.crashing db, firing job.failed report, firing certificate.expiring example.com")
		c.Put(&state.Certificate{Host: "example.com", Directory: directory, NotAfter: now.Add(6 * day), RenewAt: now.Add(4 * day)},
			&state.Job{ServiceID: "report", NextNumber: 2, Last: jobspec.Status{State: jobspec.Succeeded}})
		c.want(time.Hour, "resolved job.failed report, resolved certificate.expiring example.com", "resolved service.crashing db")
	})
}

func TestOneSurvivorReportsLostQuorum(t *testing.T) {
	inCluster(t, func(c *cluster) {
		var lost atomic.Bool
		var watchers sync.WaitGroup
		c.t.Cleanup(watchers.Wait)
		voters := func(context.Context) map[string]bool {
			return map[string]bool{"m1": false, "m2": true, "m3": true, "m4": false, "m5": false}
		}
		for _, name := range []string{"m0-without-a-vote", "m2", "m3"} {
			q := problem.Quorum{NodeID: name, Voters: voters, HasLeader: func() bool { return !lost.Load() }, Term: func() uint64 { return 1 }}
			monitor := c.newMonitor()
			watchers.Go(func() { _ = monitor.WatchQuorum(c.t.Context(), q) })
			watchers.Go(func() { _ = c.newNotifier(monitor).WatchQuorum(c.t.Context()) })
		}
		c.stop()
		c.Fail(errors.New("no leader"))
		lost.Store(true)
		c.want(30 * time.Second)
		lost.Store(false)
		c.want(time.Minute)
		lost.Store(true)
		c.want(time.Hour, "firing quorum.lost m2")
		lost.Store(false)
		c.want(time.Hour, "resolved quorum.lost m2")
	})
}
