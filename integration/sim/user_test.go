package sim

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/route"
	"shoal/manager/authz"
)

// refusal is an answer that is no success.
type refusal struct {
	status int
	text   string
}

func (r *refusal) Error() string { return fmt.Sprintf("%d: %s", r.status, strings.TrimSpace(r.text)) }

// late reports whether somebody else was quicker to change the same thing. Docker's API
// has the status of a failure for that.
func (r *refusal) late() bool { return strings.Contains(r.text, "out of sequence") }

// call has a handler answer a request, and reads what it says into out.
func call(ctx context.Context, h http.Handler, method, path, key string, in, out any) error {
	data, err := json.Marshal(in)
	if err != nil {
		return err
	}
	ctx = authz.WithCaller(ctx, authz.Caller{Role: route.Local, Description: "simulation"})
	r := httptest.NewRequestWithContext(ctx, method, path, bytes.NewReader(data))
	r.RemoteAddr = "10.2.0.1:1"
	r.Header.Set("Content-Type", "application/json")
	if key != "" {
		r.Header.Set(api.RequestHeader, key)
	}
	answer := httptest.NewRecorder()
	h.ServeHTTP(answer, r)
	if answer.Code >= http.StatusBadRequest {
		return &refusal{answer.Code, answer.Body.String()}
	}
	if out == nil || answer.Body.Len() == 0 {
		return nil
	}
	if err := json.NewDecoder(answer.Body).Decode(out); err != nil && !errors.Is(err, io.EOF) {
		return fmt.Errorf("%s %s: %w", method, path, err)
	}
	return nil
}

// users are those who work with the cluster. They note what was confirmed to them.
type users struct {
	world *world
	busy  sync.WaitGroup

	mu    sync.Mutex
	keys  int
	turns map[string]chan struct{} // by name; hold a token while somebody works on the thing
	// There are things, by name, that were confirmed and not touched since: their
	// id, or "" for one that was removed.
	there map[string]string
	// doubted is when somebody gave up a write of a thing, by name, which nobody knows to
	// have been carried out: it may still be.
	doubted map[string]time.Time
}

// lateTime is longer than such a write is on its way.
const lateTime = time.Minute

func newUsers(w *world) *users {
	return &users{world: w, there: map[string]string{}, doubted: map[string]time.Time{}, turns: map[string]chan struct{}{}}
}

func (u *users) wait() { u.busy.Wait() }

// ask makes a call as a user does: to any manager that runs, and to the next one
// if that dies before it has answered. Writes are repeated under their key.
func (u *users) ask(method, path string, in, out any) error {
	return u.askAs(u.key(), method, path, in, out)
}

// key is an id for a request, under which it is carried out once.
func (u *users) key() int {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.keys++
	return u.keys
}

// askAs makes a call under a key. Some come twice, at two managers at once.
func (u *users) askAs(key int, method, path string, in, out any) error {
	if method == http.MethodGet || key%4 != 1 {
		return u.insist(key, method, path, in, out)
	}
	copied := make(chan error, 1)
	u.do(func() {
		l := u.world.hosts[fmt.Sprint("m", 1+key/4%len(u.world.hosts))].now()
		if l == nil {
			copied <- errNoLeader
			return
		}
		copied <- call(l.ctx, l.mgr.API(), method, path, "u"+strconv.Itoa(key), in, nil)
	})
	err := u.insist(key, method, path, in, out)
	if <-copied == nil && err != nil { // the other one was carried out, and is what the key stands for
		err = u.insist(key, method, path, in, out)
	}
	return err
}

// insist repeats a call until a manager has answered it.
func (u *users) insist(key int, method, path string, in, out any) error {
	err := errNoLeader
	for try := range 20 {
		l := u.world.hosts[fmt.Sprint("m", 1+(key+try)%len(u.world.hosts))].now()
		if l == nil {
			time.Sleep(100 * time.Millisecond) // virtual
			continue
		}
		err = call(l.ctx, l.mgr.API(), method, path, "u"+strconv.Itoa(key), in, out)
		var refused *refusal
		if l.ctx.Err() == nil && (!errors.As(err, &refused) || refused.status < http.StatusInternalServerError || refused.late()) {
			if err != nil {
				u.world.note("%s %s: %v", method, path, err)
			}
			return err
		}
	}
	return err
}

// do lets a user act without anybody waiting for it.
func (u *users) do(f func()) { u.busy.Go(f) }

// on does the same with a thing, of which one user takes care: what is confirmed of
// it comes in the order in which it was asked for.
func (u *users) on(name string, f func()) {
	u.mu.Lock()
	turn := u.turns[name]
	if turn == nil {
		turn = make(chan struct{}, 1)
		u.turns[name] = turn
	}
	u.mu.Unlock()
	u.do(func() {
		turn <- struct{}{}
		defer func() { <-turn }()
		f()
	})
}

// confirm notes what has become of a thing; who is not sure notes nothing.
func (u *users) confirm(name, id string, err error) {
	u.mu.Lock()
	defer u.mu.Unlock()
	var refused *refusal
	switch {
	case err == nil && time.Since(u.doubted[name]) > lateTime:
		u.there[name] = id
	case errors.As(err, &refused) && refused.status < http.StatusInternalServerError:
	case err != nil:
		u.doubted[name] = time.Now()
		fallthrough
	default:
		delete(u.there, name)
	}
}

// create makes a service. What it wants beside its image is in options.
func (u *users) create(name, image, replicas string, options ...string) {
	spec := specOf(name, image, replicas, options)
	u.on(name, func() {
		for _, o := range options {
			if thing, ok := strings.CutPrefix(o, "use="); ok {
				u.toggle(&spec, thing)
			}
		}
		var made, again swarm.ServiceCreateResponse
		key := u.key()
		err := u.askAs(key, http.MethodPost, "/services/create", spec, &made)
		u.confirm(name, made.ID, err)
		if err != nil || key%2 == 0 {
			return
		}
		// Its answer was lost, as it were. I15: the same request makes nothing else.
		err = u.askAs(key, http.MethodPost, "/services/create", spec, &again)
		var refused *refusal
		if err == nil && again.ID != made.ID || errors.As(err, &refused) && refused.status < http.StatusInternalServerError {
			u.world.broken("I15: a repeated request made service %q and not %q: %v", again.ID, made.ID, err)
		}
	})
}

// specOf writes the spec of a service.
func specOf(name, image, replicas string, options []string) swarm.ServiceSpec {
	n, _ := strconv.ParseUint(replicas, 10, 64) // scripts are checked by their draw
	delay := time.Second
	spec := swarm.ServiceSpec{
		Annotations:  swarm.Annotations{Name: name},
		Mode:         swarm.ServiceMode{Replicated: &swarm.ReplicatedService{Replicas: &n}},
		UpdateConfig: &swarm.UpdateConfig{Parallelism: 2, FailureAction: swarm.UpdateFailureActionPause},
		TaskTemplate: swarm.TaskSpec{
			ContainerSpec: &swarm.ContainerSpec{Image: image}, RestartPolicy: &swarm.RestartPolicy{Delay: &delay},
			Resources: &swarm.ResourceRequirements{Reservations: &swarm.Resources{MemoryBytes: 256 << 20}},
		},
	}
	for _, o := range options {
		key, value, _ := strings.Cut(o, "=")
		switch key {
		case "small": // thousands fit on a node
			spec.TaskTemplate.Resources = nil
		case "global":
			spec.Mode = swarm.ServiceMode{Global: &swarm.GlobalService{}}
		case "job":
			spec.Mode = swarm.ServiceMode{ReplicatedJob: &swarm.ReplicatedJob{TotalCompletions: &n}}
			spec.UpdateConfig, spec.TaskTemplate.RestartPolicy.Condition = nil, swarm.RestartPolicyConditionOnFailure
		case "start-first":
			spec.UpdateConfig.Order = swarm.UpdateOrderStartFirst
		case "rollback":
			spec.UpdateConfig.FailureAction = swarm.UpdateFailureActionRollback
		case "slowly":
			spec.UpdateConfig.Parallelism, spec.UpdateConfig.Delay = 1, 2*time.Second
		case "port":
			port, _ := strconv.ParseUint(value, 10, 32) // likewise
			spec.EndpointSpec = &swarm.EndpointSpec{Ports: []swarm.PortConfig{{Protocol: swarm.PortConfigProtocolTCP, TargetPort: 80, PublishedPort: uint32(port)}}}
		case "volume":
			spec.TaskTemplate.ContainerSpec.Mounts = volumeMounts(name)
		case "network":
			spec.TaskTemplate.Networks = []swarm.NetworkAttachmentConfig{{Target: value}}
		}
	}
	return spec
}

// change edits a service as it is now.
func (u *users) change(name string, edit func(*swarm.ServiceSpec)) {
	u.on(name, func() {
		inTurn(func() error {
			var s swarm.Service
			if err := u.ask(http.MethodGet, "/services/"+name, nil, &s); err != nil {
				return err // there is none, or no leader
			}
			edit(&s.Spec)
			return u.ask(http.MethodPost, fmt.Sprintf("/services/%s/update?version=%d", s.ID, s.Version.Index), s.Spec, nil)
		})
	})
}

// inTurn edits something, and again where somebody else was quicker.
func inTurn(edit func() error) {
	for range 10 {
		if refused, _ := errors.AsType[*refusal](edit()); refused == nil || !refused.late() {
			return
		}
	}
}

// remove removes whatever has the name.
func (u *users) remove(name string) {
	u.on(name, func() {
		u.confirm(name, "", u.ask(http.MethodDelete, list(name)+"/"+name, nil, nil))
	})
}

// evict removes a node, which may be up and go on for itself.
func (u *users) evict(name string) {
	u.do(func() {
		_ = u.ask(http.MethodDelete, "/nodes/"+u.world.workers[name].id+"?force=1", nil, nil) // it is gone already, or there is no leader
	})
}

// node edits a node.
func (u *users) node(name string, edit func(*swarm.NodeSpec)) {
	id := u.world.workers[name].id
	u.do(func() {
		inTurn(func() error {
			var n swarm.Node
			if err := u.ask(http.MethodGet, "/nodes/"+id, nil, &n); err != nil {
				return err // it was removed, or there is no leader
			}
			edit(&n.Spec)
			return u.ask(http.MethodPost, fmt.Sprintf("/nodes/%s/update?version=%d", id, n.Version.Index), n.Spec, nil)
		})
	})
}
