package orchestrator_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/schedspec"
)

// createDatabase creates the service db in a finalized cluster, with its primary in a slot.
func (f *fleet) createDatabase(primary int, edits ...edit) {
	f.create("db", edits...)
	f.promote(primary)
}

func (f *fleet) promote(slot int) {
	for _, t := range f.tasks("db") {
		if t.Slot == slot {
			f.primary = t.ID
		}
	}
	f.pass(time.Second)
}

// stops returns the order in which the tasks of the slots have stopped.
func (f *fleet) stops() (slots string) {
	for _, entry := range f.log {
		if slot, isStop := strings.CutPrefix(entry, "-"); isStop {
			slots += slot
		}
	}
	return slots
}

func TestPrimaryIsUpdatedLast(t *testing.T) {
	for name, tc := range map[string]struct {
		edits            []edit
		primary, unready int // slots
		want             string
	}{
		"stable identities":               {edits: []edit{identity}, primary: 3, want: "213"},
		"no primary":                      {edits: []edit{identity}, want: "321"},
		"an ordinary service":             {primary: 1, want: "231"},
		"start-first":                     {edits: []edit{updateOrder(swarm.UpdateOrderStartFirst, 1)}, primary: 1, want: "231"},
		"a disruption budget":             {edits: []edit{identity, budget(schedspec.Budget{MaxUnavailable: "1"})}, primary: 2, want: "312"},
		"an unavailable ordinal is first": {edits: []edit{identity}, primary: 3, unready: 1, want: "123"},
		"so is an unavailable primary":    {edits: []edit{identity}, primary: 2, unready: 2, want: "231"},
		"a partition keeps its ordinals":  {edits: []edit{identity, policy(schedspec.Policy{Partition: 1})}, primary: 3, want: "23"},
	} {
		t.Run(name, func(t *testing.T) {
			inFleet(t, func(f *fleet) {
				f.createDatabase(tc.primary, tc.edits...)
				if tc.unready > 0 {
					f.unready[f.tasks("db")[tc.unready-1].ID] = true
					f.pass(time.Second)
				}
				f.update("db", runs("v2"))
				f.equal(f.stops(), tc.want)
				f.equal(f.converged("db"), true)
			})
		})
	}
}

func TestRecreateDoesNotWaitForThePrimary(t *testing.T) {
	inFleet(t, func(f *fleet) {
		f.createDatabase(1, policy(schedspec.Policy{Recreate: true}))
		f.update("db", runs("v2"))
		f.equal(f.images("db"), "v2 v2 v2")
	})
}

func TestUpdateFollowsThePrimary(t *testing.T) {
	inFleet(t, func(f *fleet) {
		f.createDatabase(3, identity)
		f.change("db", runs("v2"))
		f.pass(time.Second)
		f.promote(1)
		f.settle()
		f.equal(f.stops(), "231")
	})
}

func TestPrimaryIsRolledBackLast(t *testing.T) {
	inFleet(t, func(f *fleet) {
		f.createDatabase(1, identity, runs("v1"))
		f.update("db", runs("v2"))
		f.promote(3)
		f.log = nil
		var s api.Service
		f.ok(f.request(http.MethodGet, "/services/db", nil, &s))
		f.ok(f.request(http.MethodPost, fmt.Sprintf("/services/db/update?version=%d&rollback=previous", s.Version.Index), s.Spec, nil))
		f.settle()
		f.equal(f.stops(), "213")
		f.equal(f.images("db"), "v1 v1 v1")
	})
}
