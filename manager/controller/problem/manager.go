package problem

import (
	"fmt"
	"time"

	"shoal/api"
	"shoal/manager/controller"
	"shoal/manager/plan/query"
)

const (
	// controllerGrace is longer than a few retries.
	controllerGrace = 30 * time.Second
	// destinationGrace covers a restart of the receiver.
	destinationGrace = 2 * time.Minute
	// restoreNoticeTime keeps an upgrade from reporting a restore that is long past.
	restoreNoticeTime = 24 * time.Hour
)

// failingControllers returns one condition for each controller.
func failingControllers(f facts) (found []condition) {
	byController := map[string][]controller.Failure{}
	for _, failure := range f.failures {
		byController[failure.Controller] = append(byController[failure.Controller], failure)
	}
	for name, failures := range byController {
		first := failures[0]
		cause := fmt.Sprintf("%s %s: %v", first.Object.Kind, first.Object.ID, first.Err)
		if first.Object == (controller.Object{}) {
			cause = fmt.Sprint(first.Err)
		}
		if len(failures) > 1 {
			cause += fmt.Sprintf("; and %d more", len(failures)-1)
		}
		found = append(found, condition{
			key: "controller/" + name, object: api.ProblemObject{Type: api.ObjectController, Name: name}, grace: controllerGrace,
			summary: "the " + name + " controller keeps failing", cause: cause,
			fix: "it is retried automatically; if the error persists, update or remove the object and check the leader's log",
		})
	}
	return found
}

func failingDestinations(f facts) (found []condition) {
	for d := range f.view.Destinations() {
		if d.Delivery.Error == "" {
			continue
		}
		name := d.Spec.Name
		found = append(found, condition{
			key: "destination/" + name, object: api.ProblemObject{Type: api.ObjectDestination, Name: name}, grace: destinationGrace,
			summary: "destination " + name + " does not accept all notifications", cause: d.Delivery.Error, fix: "shoal notify test " + name,
		})
	}
	return found
}

// pastRestore is a notice, because the state no longer says what destinations were told before it.
func pastRestore(f facts) []condition {
	at := time.Unix(int64(query.Deref(f.view.Cluster()).Era), 0)
	if f.now.Sub(at) > restoreNoticeTime {
		return nil
	}
	return []condition{{
		key: "restored", object: api.ProblemObject{Type: api.ObjectCluster, Name: "cluster"}, at: at, notice: true,
		summary: "the cluster was restored from a backup or recovered from one manager",
		cause:   "the end of some problems that were reported before may not be sent, and a restore undoes later revocations of tokens and login rules",
		fix:     "shoal problems",
	}}
}
