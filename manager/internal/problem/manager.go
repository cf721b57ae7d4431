package problem

import (
	"fmt"
	"time"

	"shoal/api"
	"shoal/manager/controller"
)

const (
	// controllerGrace is longer than a few retries.
	controllerGrace = 30 * time.Second
	// destinationGrace covers a restart of the receiver.
	destinationGrace = 2 * time.Minute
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
