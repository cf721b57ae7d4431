package volume_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/core/volumerpc"
	"shoal/internal/net/httperr"
	"shoal/manager/managertest"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// cluster is the leader's API and controllers with simulated hosts, in virtual time.
type cluster struct {
	t     *testing.T
	store *statetest.Store
	term  *managertest.Term
	*hosts
}

func run(t *testing.T, test func(c *cluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{t: t, store: statetest.New(&state.Cluster{FeatureLevel: state.Level})}
		c.hosts = newHosts(t, c.store)
		for _, id := range []string{"h1", "h2", "h3"} {
			c.join(id, id)
		}
		c.lead()
		test(c)
	})
}

// lead starts the controllers of a term.
func (c *cluster) lead() {
	agents := func(id string) volumerpc.Agent { return agent{hosts: c.hosts, nodeID: id} }
	c.term = managertest.Start(c.t, managertest.Config{
		Store: c.store, Agent: agents, Workers: c.work,
		Without: []string{"volume-ops", "volume-copies", "volume-changes"}, // the hosts cannot copy, so tests store snapshots directly
	})
	c.settle()
}

func (c *cluster) ok(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) refused(err error, want string) {
	c.t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		c.t.Fatalf("got error %v, want %q", err, want)
	}
}

func (c *cluster) settle() { c.wait(40 * time.Second) }

func (c *cluster) wait(d time.Duration) {
	// Tests read the hosts while the bubble is idle. Only the lock orders that before a write that a timer starts.
	c.locked(func() {})
	time.Sleep(d)
	synctest.Wait()
}

func (c *cluster) join(id, hostname string) {
	c.store.Put(statetest.Node(id, func(n *state.Node) {
		n.Description.Hostname, n.Capabilities = hostname, []string{assignment.CapabilityVolumes, assignment.CapabilityImplicitVolumes}
	}))
}

func (c *cluster) node(id string, change func(*state.Node)) {
	n := *c.store.View().Node(id)
	change(&n)
	c.store.Put(&n)
	c.settle()
}

func up(n *state.Node) {
	n.Status.State, n.Spec.Availability = swarm.NodeStateReady, swarm.NodeAvailabilityActive
}

// request calls the API, and fails the test on a server error.
func (c *cluster) request(method, path string, in, out any) error {
	body, err := json.Marshal(in)
	c.ok(err)
	r, w := httptest.NewRequestWithContext(c.t.Context(), method, path, bytes.NewReader(body)), httptest.NewRecorder()
	r.Header.Set("Content-Type", "application/json")
	c.term.ServeHTTP(w, r)
	switch {
	case w.Code >= http.StatusInternalServerError:
		c.t.Fatalf("%s %s: %d %s", method, path, w.Code, w.Body)
	case w.Code >= http.StatusBadRequest:
		return httperr.Parse(w.Code, w.Body.Bytes())
	case out != nil:
		c.ok(json.Unmarshal(w.Body.Bytes(), out))
	}
	return nil
}

func (c *cluster) post(path string, in any) error {
	defer c.settle()
	return c.request(http.MethodPost, "/shoal/v1/"+path, in, nil)
}

func (c *cluster) delete(path string) error {
	defer c.settle()
	return c.request(http.MethodDelete, "/shoal/v1/"+path, nil, nil)
}

func get[T any](c *cluster, path string) (out T) {
	c.t.Helper()
	c.ok(c.request(http.MethodGet, "/shoal/v1/"+path, nil, &out))
	return out
}

type option = func(*swarm.ServiceSpec)

func mounts(source string, labels ...string) option {
	return func(s *swarm.ServiceSpec) {
		m := mount.Mount{Type: mount.TypeVolume, Source: source, Target: "/" + strconv.Itoa(len(s.TaskTemplate.ContainerSpec.Mounts))}
		if len(labels) > 0 {
			m.VolumeOptions = &mount.VolumeOptions{Labels: map[string]string{labels[0]: labels[1]}}
		}
		s.TaskTemplate.ContainerSpec.Mounts = append(s.TaskTemplate.ContainerSpec.Mounts, m)
	}
}

func readOnly(s *swarm.ServiceSpec) { s.TaskTemplate.ContainerSpec.Mounts[0].ReadOnly = true }

func on(hostname string) option {
	return func(s *swarm.ServiceSpec) {
		s.TaskTemplate.Placement = &swarm.Placement{Constraints: []string{"node.hostname==" + hostname}}
	}
}

func anywhere(s *swarm.ServiceSpec) { s.TaskTemplate.Placement = nil }

func force(s *swarm.ServiceSpec) { s.TaskTemplate.ForceUpdate++ }

func startFirst(s *swarm.ServiceSpec) {
	s.UpdateConfig = &swarm.UpdateConfig{Order: swarm.UpdateOrderStartFirst, Parallelism: 1}
}

func scale(n uint64) option {
	return func(s *swarm.ServiceSpec) { s.Mode.Replicated.Replicas = &n }
}

func spec(name string, options ...option) swarm.ServiceSpec {
	s, _ := statetest.Service(name, 1, options...)
	return s.Spec
}

func (c *cluster) create(name string, options ...option) (warnings []string) {
	c.t.Helper()
	var out swarm.ServiceCreateResponse
	c.ok(c.request(http.MethodPost, "/services/create", spec(name, options...), &out))
	c.settle()
	return out.Warnings
}

func (c *cluster) update(name string, options ...option) {
	c.t.Helper()
	var s swarm.Service
	c.ok(c.request(http.MethodGet, "/services/"+name, nil, &s))
	for _, o := range options {
		o(&s.Spec)
	}
	c.ok(c.request(http.MethodPost, fmt.Sprintf("/services/%s/update?version=%d", name, s.Version.Index), s.Spec, nil))
	c.settle()
}

func (c *cluster) remove(name string) {
	c.t.Helper()
	c.ok(c.request(http.MethodDelete, "/services/"+name, nil, nil))
}

// running returns "SLOT:NODE:DATA" for each task that is meant to run and does. Every new
// volume has a different number as its data.
func (c *cluster) running(service string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	v := c.store.View()
	var list []string
	for t := range v.TasksOfService(v.ServiceByName(service).ID) {
		if t.Desired == taskstate.Running && t.Status.State == taskstate.Running && !v.Stranded(t) {
			list = append(list, fmt.Sprintf("%d:%s:%d", t.Slot, t.NodeID, c.containers[t.ID].data[0].number))
		}
	}
	return strings.Join(list, " ")
}

func (c *cluster) expect(service, want string) {
	c.t.Helper()
	if got := c.running(service); got != want {
		c.t.Fatalf("service %s runs as %q, want %q: %s", service, got, want, c.why(service))
	}
}

func (c *cluster) why(service string) string {
	why := get[api.Why](c, "why/"+service)
	return strings.Join(slices.Concat([]string{why.Cause}, why.Evidence, why.Fixes), "\n")
}

func (c *cluster) waits(service string, want ...string) {
	c.t.Helper()
	c.expect(service, "")
	for _, text := range want {
		if why := c.why(service); !strings.Contains(why, text) {
			c.t.Fatalf("why %s lacks %q:\n%s", service, text, why)
		}
	}
}

func (c *cluster) volume(ref string) volumespec.Volume {
	c.t.Helper()
	return get[volumespec.Volume](c, "volumes/"+ref)
}

func (c *cluster) trash() []volumespec.Volume {
	return get[[]volumespec.Volume](c, "volumes?trash=true")
}
