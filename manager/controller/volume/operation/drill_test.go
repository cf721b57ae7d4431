package operation

import (
	"slices"
	"testing"
	"time"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/api/volumespec"
	"shoal/core/taskstate"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// editTask changes the task of a service as soon as it has one.
func (w *world) editTask(serviceID string, edit func(*state.Task)) {
	w.t.Helper()
	hasTask := func(v *state.View) bool { return len(slices.Collect(v.TasksOfService(serviceID))) > 0 }
	if !w.controller().await(w.t.Context(), time.Now().Add(time.Minute), hasTask) {
		w.t.Fatalf("service %s has no task: %+v", serviceID, w.controller().List(w.View()))
	}
	task := *slices.Collect(w.View().TasksOfService(serviceID))[0]
	edit(&task)
	w.Put(&task)
}

func TestDrill(t *testing.T) {
	reporting := func(status taskstate.Status) func(*world, *state.VolumeOperation) {
		return func(w *world, op *state.VolumeOperation) {
			w.editTask(drillJobID(op), func(t *state.Task) { t.Status = status })
		}
	}
	for name, c := range map[string]struct {
		happen       func(*world, *state.VolumeOperation)
		want, status string
	}{
		"keeps running": {func(*world, *state.VolumeOperation) {}, "kept running on it for 30s", "service started"},
		"new leader": {func(w *world, op *state.VolumeOperation) {
			w.editTask(drillJobID(op), func(*state.Task) {})
			w.locked(func() { w.depose() })
		}, "kept running", "service started"},
		"crashes": {
			reporting(taskstate.Status{State: taskstate.Failed, Reason: taskstate.ReasonExited, Err: "non-zero exit (1)"}),
			"did not start from it without the outside network: non-zero exit (1)", "read back, no drill has passed",
		},
		"lacks its image": {
			reporting(taskstate.Status{State: taskstate.Rejected, Err: "no such image"}), "could not be tried on node b: no such image", "read back",
		},
		"drained": {reporting(taskstate.Status{State: taskstate.Shutdown}), "for example by a drain; verify it again", "read back"},
		"cancelled": {func(w *world, op *state.VolumeOperation) {
			w.editTask(drillJobID(op), func(*state.Task) {})
			w.start(cancel(op))
		}, "cancelled", "read back"},
	} {
		t.Run(name, func(t *testing.T) {
			withSets(t, func(w *world) {
				w.addVolume("db")
				w.addVolume("wal")
				w.addService("pg", mounts("db", "wal"))
				w.run(backUp("db", toOffsite()))
				elapse(10 * time.Second) // for the scheduled verification
				op := w.start(w.verify("db", volumespec.Verify{Start: true}))
				c.happen(w, op)
				op = w.wait(op)
				wantError(t, op.Result+op.Error, c.want)
				w.wantStatuses("wal", c.status)
				w.checkClean()
				w.checkServing("db", "a")
				if volumes, services := slices.Collect(w.View().PersistentVolumes("")), slices.Collect(w.View().Services()); len(volumes) != 2 || len(services) != 1 {
					t.Errorf("%d volumes and %d services are left", len(volumes), len(services))
				}
			})
		})
	}
}

func TestScheduledDrill(t *testing.T) {
	withSets(t, func(w *world) {
		w.addDatabase(func(p *state.PersistentVolume, c *volumespec.Claim) {
			hourlyBackups(p, c)
			c.Backup.VerifyStart = true
		}, unchanged)
		elapse(10 * time.Minute)
		w.wantStatuses("wal", "service started")
		if verified := w.volume("db").Backups.Verified; verified.Check != volumespec.CheckStarted {
			t.Errorf("verified: %+v", verified)
		}
		w.checkClean()
	})
}

func TestDrillNeedsAService(t *testing.T) {
	withSets(t, func(w *world) {
		w.addVolume("db")
		w.run(backUp("db", toOffsite()))
		_, err := w.submit(w.verify("db", volumespec.Verify{Start: true}))
		wantError(t, err, "there is none to start")
	})
}

func TestDrillWaitsForSidecars(t *testing.T) {
	withSets(t, func(w *world) {
		w.addDatabase(unchanged, unchanged)
		revision := *w.View().Revision("pg", 1)
		revision.Run = &runspec.Spec{Sidecars: []runspec.Container{{Name: "exporter", Spec: swarm.ContainerSpec{Image: "exporter:1"}}}}
		w.Put(&revision)
		w.run(backUp("db", toOffsite()))
		op := w.start(w.verify("db", volumespec.Verify{Start: true}))
		elapse(10 * time.Second)
		w.editTask(drillJobID(op), func(t *state.Task) {
			t.Status = taskstate.Status{State: taskstate.Failed, Reason: taskstate.ReasonExited}
		})
		wantError(t, w.wait(op).Error, "did not start from it")
	})
}

func TestDrillNamesTheBindMountsThatItCannotWriteTo(t *testing.T) {
	withSets(t, func(w *world) {
		w.addVolume("db")
		w.addService("pg", mounts("db"), func(s *swarm.ServiceSpec) {
			c := s.TaskTemplate.ContainerSpec
			c.Mounts = append(c.Mounts, mount.Mount{Type: mount.TypeBind, Source: "/srv/log", Target: "/log"},
				mount.Mount{Type: mount.TypeBind, Source: "/srv/conf", Target: "/conf", ReadOnly: true})
		})
		w.run(backUp("db", toOffsite()))
		op := w.start(w.verify("db", volumespec.Verify{Start: true}))
		w.editTask(drillJobID(op), func(t *state.Task) {
			t.Status = taskstate.Status{State: taskstate.Failed, Reason: taskstate.ReasonExited}
		})
		wantError(t, w.wait(op).Error, "a drill cannot write to /log, so")
	})
}

// failDrills lets time pass, and has the task of every drill crash.
func (w *world) failDrills(d time.Duration) {
	const step = 10 * time.Second
	for range d / step {
		elapse(step)
		for s := range w.View().OneOffs() {
			w.editTask(s.ID, func(t *state.Task) {
				t.Status = taskstate.Status{State: taskstate.Failed, Reason: taskstate.ReasonExited, Err: "cannot resolve the database"}
			})
		}
	}
}

func hourlyDrills(p *state.PersistentVolume, c *volumespec.Claim) {
	hourlyBackups(p, c)
	c.Backup.VerifyStart = true
	c.Backup.Verify = time.Hour
}

func TestDrillThatHasNeverPassedIsNoDamage(t *testing.T) {
	withSets(t, func(w *world) {
		w.addVolume("db", hourlyDrills)
		w.addService("app", mounts("db"))
		w.failDrills(4*time.Hour + 30*time.Minute)
		w.wantBackups("db", 3, 4)
		w.wantProblems()
		subject, _ := query.VolumeBackups(w.View(), w.volume("db"))
		if got := subject.Record.Verified.Check; got != volumespec.CheckNeverStarted {
			t.Errorf("the verified backup has the check %q", got)
		}
		subject.Record.Error = "no space left"
		_, message := subject.Problem(w.View(), time.Now())
		wantError(t, message, "no space left")

		w.Apply(append(PlanRebuild(w.View()), state.Delete(state.KindNode, "a"))...)
		if op := w.restoreLost(); op.Error != "" {
			t.Errorf("restore-lost: %s: %+v", op.Error, w.controller().List(w.View()))
		}
	})
}

func TestDrillThatHasPassedBeforeFindsDamage(t *testing.T) {
	for name, forget := range map[string]func(*world){
		"the backup that passed is gone": func(w *world) {
			for known := range w.View().KnownBackups() {
				w.Apply(state.Delete(state.KindKnownBackup, known.Key()))
			}
		},
		"it passed before the upgrade": func(w *world) {
			p := *w.volume("db")
			p.Backups.DrillPassed = false
			w.Put(&p)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withSets(t, func(w *world) {
				w.addVolume("db", hourlyDrills)
				w.addService("app", mounts("db"))
				elapse(30 * time.Minute)
				w.wantStatuses("db", "service started")
				forget(w)
				w.failDrills(time.Hour)
				w.wantProblems("volume db damaged")
				wantError(t, w.volume("db").Backups.VerifyError, "has failed the drill")
			})
		})
	}
}
