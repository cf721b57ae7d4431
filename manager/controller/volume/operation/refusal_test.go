package operation

import (
	"net/http"
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	"shoal/internal/net/httperr"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

func TestRefusals(t *testing.T) {
	volume := func(edit func(*state.PersistentVolume)) func(*world) {
		return func(w *world) {
			p := *w.volume("db")
			edit(&p)
			w.Put(&p)
		}
	}
	driver := func(d volumespec.Driver) func(*world) {
		return volume(func(p *state.PersistentVolume) { p.Location.Driver, p.Location.External = d, d == volumespec.Docker })
	}
	node := func(edit func(*state.Node)) func(*world) { return func(w *world) { w.editNode("b", edit) } }
	storage := func(nodeID string, space int64, tools ...string) func(*world) {
		return func(w *world) {
			w.Put(&state.NodeStorage{NodeID: nodeID, Tools: tools, Allocatable: map[string]int64{"": space}})
		}
	}
	service := func(option func(*swarm.ServiceSpec)) func(*world) {
		return func(w *world) { w.addService("pg", mounts("db"), option) }
	}
	restore := func(r volumespec.Restore) request {
		return func(pl *Planner) (*state.VolumeOperation, error) { return pl.Restore("db", r, Found{}) }
	}
	toB := move("db", "b")
	for want, tc := range map[string]struct {
		request request
		prepare func(*world)
	}{
		"volume nope not found":             {move("nope", ""), nil},
		"node nope not found":               {move("db", "nope"), nil},
		"already there":                     {move("db", "a"), nil},
		"stored by plugin":                  {toB, driver(volumespec.Plugin)},
		"has driver options":                {snapshot("db", "s1"), driver(volumespec.Docker)},
		"on shared storage":                 {toB, driver(volumespec.Shared)},
		"is lost":                           {toB, volume(func(p *state.PersistentVolume) { p.Phase = volumespec.Lost })},
		"b cannot be used: it is down":      {toB, node(statetest.Down)},
		"availability is pause":             {toB, node(statetest.Paused)},
		"does not support volumes":          {toB, node(func(n *state.Node) { n.Capabilities = nil })},
		"rsync is not installed":            {toB, storage("b", 10*gib)},
		"restic is not installed":           {backUp("db", repository()), storage("a", 10*gib, volumerpc.Rsync)},
		"1GiB needed, 512MiB available":     {toB, storage("b", gib/2, volumerpc.Rsync)},
		"cannot hold a snapshot":            {snapshot("db", "s1"), storage("a", gib/2, volumerpc.Rsync)},
		"belongs to a global service":       {toB, service(statetest.Global)},
		"a cannot read the data: it is":     {drain("a"), func(w *world) { w.power("a", false) }},
		"has a move in progress":            {snapshot("db", "s1"), func(w *world) { w.stallAt("copy 0"); w.start(toB) }},
		"already has a snapshot named s1":   {snapshot("db", "s1"), func(w *world) { w.run(snapshot("db", "s1")) }},
		`invalid snapshot name "../x"`:      {snapshot("db", "../x"), nil},
		"reserved for scheduled":            {snapshot("db", "auto-1"), nil},
		"snapshot s1 of volume db":          {restore(volumespec.Restore{Snapshot: "s1"}), nil},
		"is the registered directory":       {restore(volumespec.Restore{Snapshot: "s1"}), volume(func(p *state.PersistentVolume) { p.Location.External = true })},
		"exactly one of":                    {restore(volumespec.Restore{}), nil},
		"no complete standby copy":          {promote("db"), nil},
		"volume db already exists":          {clone("db", volumespec.Clone{Claim: volumespec.Claim{Name: "db"}}), nil},
		`unknown class "nope"`:              {clone("db", volumespec.Clone{Claim: volumespec.Claim{Name: "copy", Class: "nope"}}), nil},
		"use an absolute directory":         {backUp("db", volumespec.Repository{URL: "sftp:host:/x", PasswordSecret: "password"}), nil},
		"must not contain credentials":      {backUp("db", volumespec.Repository{URL: "s3:https://me:hunter2@host/b", PasswordSecret: "password"}), nil},
		"secret nope not found":             {backUp("db", volumespec.Repository{URL: "/backup", PasswordSecret: "nope"}), nil},
		"line 1 of secret password is not ": {backUp("db", volumespec.Repository{URL: "/backup", PasswordSecret: "password", CredentialsSecret: "password"}), nil},
		"pg could not run there: scheduling constraints": {move("db", ""), service(func(s *swarm.ServiceSpec) {
			s.TaskTemplate.Placement = &swarm.Placement{Constraints: []string{"node.hostname==a"}}
		})},
		"pg could not run there: insufficient memory": {toB, service(func(s *swarm.ServiceSpec) {
			s.TaskTemplate.Resources = &swarm.ResourceRequirements{Reservations: &swarm.Resources{MemoryBytes: 9 * gib}}
		})},
		"constraints of volume class local": {toB, func(w *world) {
			w.Put(&state.VolumeClass{Spec: volumespec.Class{Name: "local", Constraints: []string{"node.hostname==a"}}})
		}},
		"not enough space: 1GiB needed, 256MiB": {toB, func(w *world) {
			storage("b", gib+gib/4, volumerpc.Rsync)(w)
			w.addVolume("first")
			w.stallAt("copy 0")
			w.start(move("first", "b"))
		}},
		"another volume named plain": {move("plain@a", "b"), func(w *world) {
			for _, nodeID := range []string{"a", "b"} {
				w.addVolume("plain", func(p *state.PersistentVolume, _ *volumespec.Claim) {
					p.Claimed, p.Location.Driver, p.Location.NodeID = false, volumespec.Docker, nodeID
				})
			}
		}},
		"on different nodes": {snapshot("db", "s1", "wal"), func(w *world) {
			w.addVolume("wal", func(p *state.PersistentVolume, _ *volumespec.Claim) { p.Location.NodeID = "b" })
		}},
		"has writers on 2 nodes": {snapshot("db", "s1"), func(w *world) {
			driver(volumespec.Shared)(w)
			p := w.volume("db")
			for _, nodeID := range []string{"a", "b"} {
				volumes := []state.TaskVolume{{VolumeID: p.ID, LocationID: p.Location.ID}}
				w.Put(statetest.Task(nodeID, "web", 1, nodeID, func(t *state.Task) { t.Volumes = volumes }))
			}
		}},
	} {
		t.Run(want, func(t *testing.T) {
			inWorld(t, func(w *world) {
				if w.addVolume("db"); tc.prepare != nil {
					tc.prepare(w)
				}
				_, err := w.submit(tc.request)
				wantError(t, err, want)
				if err != nil && (httperr.Status(err) >= http.StatusInternalServerError || strings.Contains(err.Error(), "hunter2")) {
					t.Errorf("status %d for %q", httperr.Status(err), err)
				}
			})
		})
	}
}
