package operation

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/core/tasktemplate"
	"shoal/core/volumerpc"
	"shoal/internal/backoff"
	"shoal/manager/task/binding"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// supplies are the images and paths of a world's nodes. The zero value has all paths, and can pull all images.
type supplies struct {
	missingPaths, unpullable []string
	pulled                   []string // NODE/IMAGE
	pullTime                 time.Duration
	isOld                    bool // the nodes cannot tell what they lack, and refuse pulls
}

func (a agent) MissingPaths(_ context.Context, r volumerpc.Paths) (missing volumerpc.Paths, err error) {
	a.w.locked(func() {
		if a.w.supplies.isOld {
			err = errdefs.ErrNotImplemented
		}
		missing.Paths = slices.DeleteFunc(slices.Clone(r.Paths), func(p string) bool { return !slices.Contains(a.w.supplies.missingPaths, p) })
	})
	return missing, err
}

func (a agent) Prepull(ctx context.Context, image assignment.Prepull) error {
	var s supplies
	a.w.locked(func() { s = a.w.supplies })
	name := a.nodeID + "/" + image.Image
	switch {
	case s.isOld:
		return errdefs.ErrInvalidArgument.WithMessage("the engine's disk is nearly full")
	case slices.Contains(s.pulled, name):
		return nil
	case image.Policy == runspec.PullNever || slices.Contains(s.unpullable, image.Image):
		return errdefs.ErrNotFound.WithMessage("no such image " + image.Image)
	}
	if err := backoff.Pause(ctx, s.pullTime); err != nil {
		return err
	}
	a.w.locked(func() { a.w.supplies.pulled = append(a.w.supplies.pulled, name) })
	return nil
}

func (w *world) supply(edit func(*supplies)) { w.locked(func() { edit(&w.supplies) }) }

// deploy gives service pg its next revision.
func (w *world) deploy(edit func(*swarm.ContainerSpec, *runspec.Spec)) {
	s, r := statetest.Service("pg", 1, mounts("db", "wal"))
	s.Revision = w.View().Service("pg").Revision + 1
	r.Number = s.Revision
	r.Run = &runspec.Spec{}
	edit(r.Spec.TaskTemplate.ContainerSpec, r.Run)
	w.Put(s, r)
}

func bindConfig(c *swarm.ContainerSpec, _ *runspec.Spec) {
	c.Mounts = append(c.Mounts, mount.Mount{Type: mount.TypeBind, Source: "/etc/pg.conf", Target: "/pg.conf"})
}

func (w *world) checkAutomatic() {
	w.t.Helper()
	if p := w.volume("db"); p.FailoverProblem+p.FailoverFix != "" {
		w.t.Fatalf("no failover: %s; %s", p.FailoverProblem, p.FailoverFix)
	}
}

func TestNoFailoverUntilTheTaskCanStart(t *testing.T) {
	sidecar := []runspec.Container{{Name: "side", Spec: swarm.ContainerSpec{Image: "private:1"}}}
	for name, c := range map[string]struct {
		edit       func(*swarm.ContainerSpec, *runspec.Spec)
		cause, fix string
	}{
		"bind":    {bindConfig, "lacks the bind source /etc/pg.conf", "create /etc/pg.conf on node b"},
		"image":   {func(c *swarm.ContainerSpec, _ *runspec.Spec) { c.Image = "private:1" }, "no such image", "--with-registry-auth pg"},
		"sidecar": {func(_ *swarm.ContainerSpec, r *runspec.Spec) { r.Sidecars = sidecar }, "private:1", "docker pull private:1"},
		"init":    {func(_ *swarm.ContainerSpec, r *runspec.Spec) { r.InitContainers = sidecar }, "private:1", "docker pull private:1"},
		"built":   {func(c *swarm.ContainerSpec, r *runspec.Spec) { c.Image, r.ImageID = "private:1", "sha256:1" }, "private:1", "stack deploy"},
		"never":   {func(c *swarm.ContainerSpec, r *runspec.Spec) { c.Image, r.Pull = "local:1", runspec.PullNever }, "may not pull", "docker load"},
	} {
		t.Run(name, func(t *testing.T) {
			withCurrentFailover(t, func(w *world) {
				w.supply(func(s *supplies) {
					*s = supplies{missingPaths: []string{"/etc/pg.conf"}, unpullable: []string{"private:1"}, pulled: s.pulled}
				})
				w.deploy(c.edit)
				w.keepLeases(3 * time.Second)
				wantError(w.t, w.volume("db").FailoverProblem, c.cause)
				wantError(w.t, w.volume("db").FailoverFix, c.fix)
				w.power("a", false)
				elapse(time.Minute)
				w.checkOn("a")
				w.supply(func(s *supplies) { *s = supplies{pulled: []string{"b/local:1"}} })
				elapse(time.Minute)
				w.checkOn("b")
			})
		})
	}
}

func TestStandbyKeepsTheImages(t *testing.T) {
	withCurrentFailover(t, func(w *world) {
		w.supply(func(s *supplies) { s.pullTime = 20 * time.Second })
		stored := w.volume("db").Version
		w.deploy(func(c *swarm.ContainerSpec, _ *runspec.Spec) { c.Env = []string{"A=1"} })
		w.keepLeases(5 * time.Second)
		w.locked(func() { w.depose() })
		w.keepLeases(15 * time.Second)
		if w.volume("db").Version != stored {
			w.t.Error("a deploy with the same image, or an election, has interrupted the failover")
		}
		for _, change := range []func(){
			func() { w.deploy(func(c *swarm.ContainerSpec, _ *runspec.Spec) { c.Image = "web:2" }) },
			func() { w.supply(func(s *supplies) { s.pulled = nil }) }, // a prune
		} {
			change()
			w.keepLeases(16 * time.Second)
			wantError(w.t, w.volume("db").FailoverProblem, "still fetching image web:2")
			w.keepLeases(25 * time.Second)
			w.checkAutomatic()
		}
	})
}

func TestMoveStopsNothingIfTheTaskCannotStart(t *testing.T) {
	for want, s := range map[string]supplies{
		"no such image web:1":           {unpullable: []string{"web:1"}},
		"create /etc/pg.conf on node c": {missingPaths: []string{"/etc/pg.conf"}},
	} {
		withCurrentFailover(t, func(w *world) {
			w.supply(func(now *supplies) { *now = s })
			w.deploy(bindConfig)
			op := w.wait(w.start(move("db", "c")))
			wantError(w.t, op.Error, want)
			if !op.HeldAt.IsZero() {
				w.t.Error("the tasks were stopped")
			}
			w.checkServing("db", "a")
		})
	}
}

func TestMovePullsBeforeItStopsTasks(t *testing.T) {
	withCurrentFailover(t, func(w *world) {
		w.supply(func(s *supplies) { s.pullTime = 10 * time.Second })
		op := w.start(move("db", "c"))
		w.keepLeases(5 * time.Second)
		w.deploy(func(c *swarm.ContainerSpec, _ *runspec.Spec) { c.Image = "web:2" })
		if op = w.wait(op); op.Error != "" || op.HeldAt.Sub(op.CreatedAt) < 20*time.Second {
			w.t.Errorf("the move did not wait for both images: %+v", op)
		}
	})
}

func TestBindSources(t *testing.T) {
	var scope tasktemplate.Scope
	scope.Node.Hostname = "b"
	_, r := statetest.Service("pg", 1)
	r.Run = &runspec.Spec{Binds: []runspec.Bind{{Target: "/shipped", Archive: "a"}, {Target: "/used"}}}
	r.Spec.TaskTemplate.ContainerSpec.Mounts = []mount.Mount{
		{Type: mount.TypeBind, Source: "/srv/{{.Node.Hostname}}"},
		{Type: mount.TypeBind, Source: "/used", Target: "/used"},
		{Type: mount.TypeBind, Source: "/shipped", Target: "/shipped", ReadOnly: true},
		{Type: mount.TypeBind, Source: stackspec.ShippedSource + "/old"},
		{Type: mount.TypeBind, Source: "/created", BindOptions: &mount.BindOptions{CreateMountpoint: true}},
		{Type: mount.TypeBind, Source: "/var/run/docker.sock"},
		{Type: mount.TypeVolume, Source: "db"},
	}
	r.Run.Binds = append(r.Run.Binds, runspec.Bind{Target: "/tracked"})
	r.Spec.TaskTemplate.ContainerSpec.Mounts = append(r.Spec.TaskTemplate.ContainerSpec.Mounts, mount.Mount{Type: mount.TypeBind, Source: "/tracked", Target: "/tracked"})
	tracked := &state.PersistentVolume{ID: "v", Name: binding.DirectoryName("/tracked"), Phase: volumespec.Ready}
	store := statetest.New(statetest.Task("pg.1", "pg", 1, "a"), tracked)
	if got := bindSources(store.View(), r, scope); !slices.Equal(got, []string{"/srv/b", "/used"}) {
		t.Errorf("got %q", got)
	}
}

// withCurrentFailover is withFailover at the current feature level.
func withCurrentFailover(t *testing.T, test func(*world)) {
	t.Helper()
	withFailover(t, func(w *world) {
		w.editNode("b", func(n *state.Node) { n.Capabilities = slices.Concat(n.Capabilities, assignment.Capabilities()) })
		test(w)
	})
}

func TestBackupFetchesAnImageFromANodeWithoutRestic(t *testing.T) {
	withSets(t, func(w *world) {
		w.Put(&state.NodeStorage{NodeID: "c", Tools: []string{volumerpc.Rsync}})
		w.addDatabase(unchanged, unchanged)
		w.supply(func(s *supplies) { s.unpullable = []string{builtName} })
		w.deploy(func(c *swarm.ContainerSpec, run *runspec.Spec) {
			c.Image = builtName
			run.ImageID = "sha256:1"
		})
		backUpCluster := func(pl *Planner) (*state.VolumeOperation, error) { return pl.BackupCluster("offsite") }
		elapse(time.Minute)
		wantError(t, w.wait(w.start(backUpCluster)).Error, "nodes that could not store it: c: restic is not installed")

		w.supply(func(s *supplies) { s.unpullable = nil })
		wantError(t, w.run(backUpCluster).Result, "built images: 1")
	})
}
