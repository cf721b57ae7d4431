package ingress

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"shoal/core/assignment"
)

func TestBusyTaskIsReportedBeforeTheAcknowledgment(t *testing.T) {
	for name, change := range map[string]func(*node){
		"withdrawn":       func(n *node) { n.setServing(false) },
		"service removed": func(n *node) { n.state.Services = nil },
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t)
			var busy atomic.Bool
			n.config.Busy = func(ids []string) { busy.Store(slices.Equal(ids, []string{"t"})) }
			n.boot("1")
			expect := n.begin("/slow")
			n.await("the request is open", func() bool { return n.Report().Services["s"].InFlight == 1 })
			change(n)
			n.apply()
			if !busy.Load() {
				t.Error("the state is acknowledged, but the task is not reported as busy")
			}
			close(n.release)
			expect("200")
			n.await("the task is idle", func() bool { return !busy.Load() })
		})
	}
}

func TestRequestWaitsForAReplacementThatHasNoAddressYet(t *testing.T) {
	n := newNode(t)
	n.state.Endpoints = map[string]assignment.Endpoint{"t": {ID: "t", ServiceID: "s", HoldTime: time.Minute}}
	n.boot("1")
	expect := n.begin("/")
	n.await("the request waits", func() bool { return n.Report().Services["s"].InFlight == 1 })
	n.setServing(true)
	n.apply()
	expect("200")
}
