package network

import (
	"net/netip"
	"testing"
	"time"

	"shoal/api/netpolicy"
	"shoal/core/assignment"
)

func TestPortCheckWaitsUntilThePolicyCoversTheTask(t *testing.T) {
	bubble(t, func(t *testing.T, h *harness) {
		mesh := addr("10.252.1.5")
		f := fabric()
		f.Services = []assignment.Service{{ID: "open"}, {ID: "guarded", Policy: &netpolicy.Policy{}}}
		h.Apply(f, 1)
		h.after(0)
		if err := h.AwaitPolicy(t.Context(), assignment.Task{ID: "t0", ServiceID: "open"}, mesh); err != nil {
			t.Fatal(err)
		}

		done := make(chan error, 1)
		go func() { done <- h.AwaitPolicy(t.Context(), assignment.Task{ID: "t1", ServiceID: "guarded"}, mesh) }()
		h.after(time.Second)
		if len(done) > 0 {
			t.Fatal("returned before the managers knew the address")
		}
		h.plane.hold(true)
		h.Apply(&assignment.Fabric{Endpoints: []assignment.Endpoint{{ID: "t1", ServiceID: "guarded", Mesh: []netip.Addr{mesh}}}}, 2)
		h.after(time.Second)
		if len(done) > 0 {
			t.Fatal("returned before the rules were in effect")
		}
		h.plane.hold(false)
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}
