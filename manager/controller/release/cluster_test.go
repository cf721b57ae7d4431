package release_test

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"shoal/api/appspec"
	"shoal/core/assignment"
	"shoal/core/volumerpc"
	"shoal/internal/net/httperr"
	managerapi "shoal/manager/api"
	"shoal/manager/managertest"
	"shoal/manager/task/allocator"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

const shop = "/shoal/v1/releases/shop"

// cluster is the leader's API and controllers with simulated hosts, in virtual time. Its
// one release is called shop.
type cluster struct {
	*hosts
	t     *testing.T
	term  *managertest.Term
	audit []string

	hostNetworks []allocator.HostNetwork // what the nodes report
}

func run(t *testing.T, test func(c *cluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		root := &state.Cluster{FeatureLevel: state.Level}
		ingress, err := allocator.FirstIngress(root)
		c := &cluster{t: t, hosts: &hosts{store: statetest.New(root, ingress), data: map[string]string{}, stopping: map[string]bool{}}}
		c.ok(err)
		for _, id := range []string{"h1", "h2"} {
			c.store.Put(statetest.Node(id, func(n *state.Node) {
				n.Capabilities = []string{assignment.CapabilityVolumes, assignment.CapabilityImplicitVolumes}
			}))
		}
		c.elect()
		c.wait(15 * time.Second)
		test(c)
	})
}

// elect replaces the leader, so that everything in its memory is lost.
func (c *cluster) elect() {
	if c.term != nil {
		c.term.Stop()
	}
	c.term = managertest.Start(c.t, managertest.Config{
		Store: c.store, Tail: c.tail, Usage: c.requests,
		Agent:        func(string) volumerpc.Agent { return c.hosts },
		HostNetworks: func(context.Context) []allocator.HostNetwork { return c.hostNetworks },
		API: managerapi.Config{Nodes: c.hosts, Record: func(_ context.Context, what string) error {
			c.audit = append(c.audit, what)
			return nil
		}},
		Workers: c.work,
	})
}

func (c *cluster) wait(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func (c *cluster) ok(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) equal(what, got, want string) {
	c.t.Helper()
	if got != want {
		c.t.Fatalf("%s:\n got %q\nwant %q", what, got, want)
	}
}

func (c *cluster) contains(text string, want ...string) {
	c.t.Helper()
	for _, part := range want {
		if !strings.Contains(text, part) {
			c.t.Fatalf("%q lacks %q", text, part)
		}
	}
}

// refused checks that a request fails and changes nothing.
func (c *cluster) refused(path string, in any, want string) {
	c.t.Helper()
	synctest.Wait() // for the controllers' own writes
	before := c.store.View().Index()
	c.contains(fmt.Sprint(c.request(http.MethodPost, path, in, nil)), want)
	if c.store.View().Index() != before {
		c.t.Fatalf("POST %s was refused, but changed the state", path)
	}
}

func (c *cluster) request(method, path string, in, out any) error {
	c.t.Helper()
	body, err := json.Marshal(in)
	c.ok(err)
	r, w := httptest.NewRequestWithContext(c.t.Context(), method, path, bytes.NewReader(body)), httptest.NewRecorder()
	r.Header.Set("Content-Type", "application/json")
	c.term.ServeHTTP(w, r)
	if w.Code >= http.StatusBadRequest {
		return httperr.Parse(w.Code, w.Body.Bytes())
	}
	if out != nil {
		c.ok(json.Unmarshal(w.Body.Bytes(), out))
	}
	return nil
}

func get[T any](c *cluster, path string) (out T) {
	c.t.Helper()
	c.ok(c.request(http.MethodGet, path, nil, &out))
	return out
}

func (c *cluster) start(path string, in any) (result appspec.Result) {
	c.t.Helper()
	c.ok(c.request(http.MethodPost, shop+path, in, &result))
	return result
}

// finish waits for the operation, calling each of during once a second. The result is
// empty if the release has been deleted.
func (c *cluster) finish(during ...func()) appspec.Operation {
	c.t.Helper()
	for range 1800 {
		c.wait(time.Second)
		r := c.store.View().Release("shop")
		if r == nil {
			return appspec.Operation{}
		}
		if r.Operation.Done() {
			return r.Operation
		}
		for _, f := range during {
			f()
		}
	}
	c.t.Fatalf("the operation is stuck: %+v", c.store.View().Release("shop").Operation)
	return appspec.Operation{}
}

// succeeds runs an operation that must succeed.
func (c *cluster) succeeds(path string, in any) appspec.Result {
	c.t.Helper()
	result := c.start(path, in)
	c.equal("error", c.finish().Error, "")
	return result
}

// fails runs an operation that must fail with this text.
func (c *cluster) fails(path string, in any, want ...string) appspec.Operation {
	c.t.Helper()
	c.start(path, in)
	op := c.finish()
	c.contains(op.Error, want...)
	return op
}

// deploy returns the atomic request for the next revision.
func (c *cluster) deploy(content appspec.Content, options ...func(*appspec.Deploy)) appspec.Deploy {
	d := appspec.Deploy{Content: content, Revision: 1, Install: true, Atomic: true}
	if r := c.store.View().Release("shop"); r != nil {
		_, deployed := r.Deployed()
		d.Revision, d.Install = r.NextRevision, !deployed
	}
	for _, o := range options {
		o(&d)
	}
	return d
}

func notAtomic(d *appspec.Deploy) { d.Atomic = false }

func (c *cluster) history() string {
	var list []string
	for _, r := range get[appspec.Release](c, shop).History {
		list = append(list, fmt.Sprint(r.Number, ":", r.Status))
	}
	return strings.Join(list, " ")
}

// services returns SERVICE=IMAGE for all services.
func (c *cluster) services() string {
	var list []string
	for s := range c.store.View().Services() {
		list = append(list, s.Spec.Name+"="+s.Spec.TaskTemplate.ContainerSpec.Image)
	}
	slices.Sort(list)
	return strings.ReplaceAll(strings.Join(list, " "), "shop_", "")
}

// starts returns the containers that have started since the last call.
func (c *cluster) starts() (list string) {
	c.locked(func() { list, c.started = strings.Join(c.started, " "), nil })
	return strings.ReplaceAll(list, "shop_", "")
}

func (c *cluster) volume(name string) (data string) {
	c.t.Helper()
	volumes := c.store.View().VolumesOfClaim(name)
	if len(volumes) != 1 {
		c.t.Fatalf("claim %s has %d volumes", name, len(volumes))
	}
	c.locked(func() { data = c.data[volumes[0].Location.ID] })
	return data
}
