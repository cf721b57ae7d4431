package cli

import (
	"encoding/json"
	"net/http"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/stackspec"
)

// fakeStack is a stack of the fake server.
type fakeStack struct {
	stackspec.Stack
	revisions []stackspec.Revision
	// phases come one after the other, each time that it is looked at; the last one
	// stays.
	phases []stackspec.Phase
}

// serveStacks answers as managers do. What a deploy comes to is in f.phases.
func (f *fakeServer) serveStacks(w http.ResponseWriter, r *http.Request, path string, body []byte) {
	name, what, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	st := f.stacks[name]
	switch {
	case name == "":
		all := []stackspec.Stack{}
		for _, st := range f.stacks {
			all = append(all, st.Stack)
		}
		write(w, all)
	case r.Method == http.MethodPost && what == "":
		f.serveDeploy(w, name, body)
	case what == "inputs":
		var stored stackspec.StoredInputs
		for _, s := range f.services {
			if s.Spec.Labels[stackspec.Label] == name {
				stored.Running = append(stored.Running, s.Spec)
			}
		}
		write(w, stored)
	case st == nil:
		refuse(w, http.StatusNotFound, "stack "+name+" not found")
	case what == "revisions":
		write(w, st.revisions)
	case what == "rollback" && len(st.revisions) == 0:
		refuse(w, http.StatusConflict, "stack "+name+" has no revisions")
	case what == "rollback":
		to := max(len(st.revisions)-2, 0)
		if n, err := strconv.Atoi(r.URL.Query().Get("to")); err == nil {
			to = len(st.revisions) - n
		}
		write(w, f.deployed(name, st.revisions[to].Spec, st.revisions[to].Number))
	case r.Method == http.MethodDelete:
		st.Phase, st.phases = stackspec.Removing, []stackspec.Phase{stackspec.Removing, ""}
		write(w, struct{}{})
	default:
		f.lookedAt(w, name, st)
	}
}

func (f *fakeServer) lookedAt(w http.ResponseWriter, name string, st *fakeStack) {
	if len(st.phases) > 0 {
		st.Phase = st.phases[0]
		if len(st.phases) > 1 {
			st.phases = st.phases[1:]
		}
	}
	if st.Phase == "" { // it has been removed
		delete(f.stacks, name)
		refuse(w, http.StatusNotFound, "stack "+name+" not found")
		return
	}
	for i := range st.Services {
		p := &st.Services[i]
		p.Converged = st.Phase == stackspec.Deployed
		if p.Running = 0; p.Converged {
			p.Running = p.Desired
		}
	}
	write(w, st.Stack)
}

func (f *fakeServer) serveDeploy(w http.ResponseWriter, name string, body []byte) {
	var d stackspec.Deploy
	if err := json.Unmarshal(body, &d); err != nil {
		refuse(w, http.StatusBadRequest, err.Error())
		return
	}
	st := f.stacks[name]
	if st != nil && len(st.revisions) > 0 && reflect.DeepEqual(st.revisions[0].Spec, d.Spec) {
		write(w, stackspec.Plan{Stack: name, Revision: st.Revision})
		return
	}
	if d.Plan {
		plan := stackspec.Plan{Stack: name, Revision: 1, Changed: true}
		for _, s := range d.Spec.Services {
			plan.Actions = append(plan.Actions, stackspec.Action{Kind: "service", Name: s.Name, Action: stackspec.Create, New: &s, Nodes: []string{"host1"}})
		}
		write(w, plan)
		return
	}
	write(w, f.deployed(name, d.Spec, 0))
}

func (f *fakeServer) deployed(name string, spec stackspec.Spec, rollbackTo uint64) stackspec.Plan {
	st := f.stacks[name]
	action := stackspec.Recreate
	if st == nil {
		st, action = &fakeStack{}, stackspec.Create
		f.stacks[name] = st
	}
	for i := range st.revisions {
		st.revisions[i].Current = false
	}
	st.Stack = stackspec.Stack{Name: name, Revision: st.Revision + 1, Phase: stackspec.Deploying, Message: f.stackMessage}
	st.phases = f.phases
	st.revisions = append([]stackspec.Revision{{
		Number: st.Revision, CreatedAt: time.Now().Add(-time.Minute), Current: true, RollbackTo: rollbackTo, Outcome: stackspec.Deployed, Spec: spec,
	}}, st.revisions...)
	plan := stackspec.Plan{Stack: name, Revision: st.Revision, RollbackTo: rollbackTo, Changed: true}
	for _, s := range spec.Services {
		id := "id-of-" + s.Name
		st.Services = append(st.Services, stackspec.Progress{ID: id, Name: s.Name, Desired: 1})
		f.services[id] = &swarm.Service{ID: id, Spec: s.ServiceSpec, ServiceStatus: &swarm.ServiceStatus{DesiredTasks: 1}}
		plan.Actions = append(plan.Actions, stackspec.Action{Kind: "service", Name: s.Name, Action: action})
	}
	return plan
}
