package controller_test

import (
	"context"
	"fmt"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/manager/controller"
	"shoal/manager/plan/control"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// This controller limits every service to three replicas. It updates services
// with the same plan that the API uses.
func ExampleQueue() {
	store := statetest.New(statetest.Service("web", 5))
	q := controller.Queue{
		Store: store, Kind: state.KindService,
		All: func(v *state.View, dirty map[string]bool) {
			for s := range v.Services() {
				dirty[s.ID] = true
			}
		},
		Touched: func(_ *state.View, events []state.Event, dirty map[string]bool) {
			for _, e := range events {
				if s, ok := e.New.(*state.Service); ok {
					dirty[s.ID] = true
				}
			}
		},
		Plan: func(v *state.View, id string, now time.Time) (controller.Result, error) {
			s := v.Service(id)
			if s == nil || s.Spec.Mode.Replicated == nil || *s.Spec.Mode.Replicated.Replicas <= 3 {
				return controller.Result{}, nil
			}
			spec := api.ServiceSpec{ServiceSpec: s.Spec}
			spec.Mode.Replicated = &swarm.ReplicatedService{Replicas: new(uint64(3))}
			changes, err := control.PlanServiceUpdate(v, control.ServiceUpdate{Ref: id, Version: s.Version.Index, Spec: spec, Now: now})
			return controller.Result{Changes: changes}, err
		},
	}
	_, err := q.Round(context.Background()) // the leader calls q.Run instead
	web := store.View().Service("web")
	fmt.Println(*web.Spec.Mode.Replicated.Replicas, "replicas at revision", web.Revision, err)
	// Output: 3 replicas at revision 2 <nil>
}
