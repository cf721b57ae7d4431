//go:build docker

package volume

import (
	"context"
	"path/filepath"
	"strings"
	"testing"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/core/volumerpc"
	"shoal/internal/id"
	"shoal/worker/engine"
	"shoal/worker/engine/enginetest"
)

// These tests share the machine's engine, so they check the option. integration/volume runs the prune.

// unprotected returns a plain volume with data, as earlier versions have created it.
func (n *node) unprotected(name string) (volumespec.Location, string) {
	n.t.Helper()
	l := n.of(volumespec.Docker)
	l.EngineName = name
	v, err := n.engine.CreateVolume(n.ctx, engine.Volume{Name: name, Labels: map[string]string{"team": "shop"}})
	n.ok(err)
	n.t.Cleanup(func() { n.engine.RemoveVolume(n.ctx, name) })
	n.sh(v.Mountpoint, "echo rows >f; echo mine >../notes")
	l.Identity, err = identityOf(v.Mountpoint)
	n.ok(err)
	return l, v.Mountpoint
}

// report runs an inventory for a volume that a task has used.
func (n *node) report(l volumespec.Location, name string) volumerpc.Inventory {
	n.t.Helper()
	labels := map[string]volumerpc.Label{l.ID: {Name: name, Slots: []string{"db.1"}}}
	got, err := n.Inventory(n.ctx, volumerpc.InventoryRequest{Locations: []volumespec.Location{l}, Labels: labels})
	n.ok(err)
	return got
}

func (n *node) wantProtected(l volumespec.Location, want bool, when string) {
	n.t.Helper()
	v, err := n.engine.Volume(n.ctx, l.EngineName)
	if err != nil || isProtected(v) != want {
		n.t.Fatalf("%s: options %v, error %v; want protected=%t", when, v.Options, err, want)
	}
}

// wantIntact checks a volume from unprotected.
func (n *node) wantIntact(l volumespec.Location, data string) {
	n.t.Helper()
	n.want(data, "cat f ../notes; docker volume inspect -f {{.Labels.team}} "+l.EngineName, "rows\nmine\nshop")
	got := n.report(l, "db")
	if o := got.Locations[l.ID]; !o.Exists || o.SetAside || o.Identity != l.Identity {
		n.t.Errorf("observed %+v, want identity %s", o, l.Identity)
	}
	for _, v := range got.Engine {
		if v.Name == l.EngineName && v.External {
			n.t.Errorf("listed as external: %+v", v)
		}
	}
	r, err := n.recreationOf(n.ctx, l.EngineName)
	n.ok(err)
	if exists(r.journal) || exists(r.held) {
		n.t.Errorf("%s or %s is left", r.journal, r.held)
	}
}

func TestDockerVolumesOfTasksAreProtected(t *testing.T) {
	n := newNode(t)
	n.image = enginetest.Image(t)
	var tasks []assignment.Task
	n.cfg.Tasks = func() []assignment.Task { return tasks }
	fresh := n.of(volumespec.Docker)
	_, err := n.prepare("new.1", assignment.Volume{Location: fresh, Create: true})
	n.ok(err)
	n.wantProtected(fresh, true, "a new volume")
	moved, _ := n.active(plain)
	n.wantProtected(moved, true, "a volume that was moved or restored")

	adopted, data := n.unprotected("shoal-test-" + id.New())
	n.observe(adopted)
	n.protectIdle(n.ctx)
	n.wantProtected(adopted, false, "before a task has used it")
	n.want(n.inside(n.task("adopted.1", assignment.Volume{Location: adopted})), "cat f", "rows")
	n.wantProtected(adopted, true, "an adopted volume")
	n.wantIntact(adopted, data)

	l, data := n.unprotected("shoal-test-" + id.New())
	v := assignment.Volume{Location: l}
	tasks = []assignment.Task{{ID: "a", Volumes: []assignment.Volume{v}}, {ID: "b", Volumes: []assignment.Volume{v}}}
	first := n.task("db.1", v)
	n.wantProtected(l, false, "while another task may be creating its container")
	tasks = []assignment.Task{{ID: first, Volumes: []assignment.Volume{v}}}
	n.kill(first)
	n.protectIdle(n.ctx)
	n.wantProtected(l, false, "before the executor has reported the exit")
	tasks[0].Status.State = taskstate.Complete
	reading, _, release, err := n.read(n.ctx, l)
	n.ok(err)
	n.protectIdle(n.ctx)
	n.ok(reading.Err())
	release()
	n.wantProtected(l, false, "during a backup")
	n.protectIdle(n.ctx)
	n.wantProtected(l, true, "after its task has ended")
	n.wantIntact(l, data)
}

func TestDockerProtectionLeavesAMountPointInPlace(t *testing.T) {
	n := newNode(t)
	l, data := n.unprotected("shoal-test-" + id.New())
	n.sh("/", "mount --bind "+data+" "+data)
	t.Cleanup(func() { n.sh("/", "umount "+data) })
	n.report(l, "db")
	n.protectIdle(n.ctx)
	n.wantProtected(l, false, "a mount point")
	n.wantIntact(l, data)
}

func TestDockerLeavingExplainsOtherNames(t *testing.T) {
	n := newNode(t)
	check := func(s volumespec.Storage, label volumerpc.Label, want string) {
		t.Helper()
		l, _ := n.active(s)
		_, err := n.Inventory(n.ctx, volumerpc.InventoryRequest{Locations: []volumespec.Location{l}, Labels: map[string]volumerpc.Label{l.ID: label}})
		n.ok(err)
		v, err := n.engine.Volume(n.ctx, l.EngineName)
		n.ok(err)
		got := n.explainManaged(n.ctx, n.cfg.Parent, v)
		if s.Traits().Plain {
			names, _ := readLabels(n.cfg.Parent)
			got = n.releasePlain(n.ctx, v, names[l.Identity])
			n.wantProtected(l, true, "under another name")
		}
		if want = strings.ReplaceAll(want, "NAME", l.EngineName); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	const declare = ` in Compose, declare it as {external: true, name: "NAME"}`
	check(directory, volumerpc.Label{Name: "db", Replica: "2"}, "To use volume db of replica 2"+declare)
	check(plain, volumerpc.Label{Name: "db-data"}, "To use volume db-data"+declare)
	check(volumespec.Storage{Driver: volumespec.Shared, Path: t.TempDir()}, volumerpc.Label{Name: "media"},
		"To use volume media"+declare+"\n  It is on shared storage, where other nodes may still write to it")
}

func TestDockerProtectionKeepsAnonymousData(t *testing.T) {
	n := newNode(t)
	l, data := n.unprotected("shoal-test-" + id.New())
	create := "docker create -v " + l.EngineName + ":/data -v /anonymous "
	foreign := n.sh("/", create+enginetest.Image(t))
	t.Cleanup(func() { n.engine.Remove(n.ctx, foreign) })
	n.report(l, "db")
	n.protectIdle(n.ctx)
	n.wantProtected(l, false, "with a container that is not a task")
	n.ok(n.engine.Remove(n.ctx, foreign))

	n.cfg.Tasks = func() []assignment.Task {
		return []assignment.Task{{ID: "ended", Status: taskstate.Status{State: taskstate.Shutdown}}}
	}
	ended := n.sh("/", create+"--label "+testTaskLabel+"=ended "+enginetest.Image(t))
	c, err := n.engine.Storage(n.ctx, ended)
	n.ok(err)
	own := c.Volumes["/anonymous"]
	t.Cleanup(func() {
		n.engine.Remove(n.ctx, ended)
		n.engine.RemoveVolume(n.ctx, own.Name)
	})
	n.sh(own.Mountpoint, "echo rows >f")

	tracked := volumespec.Location{ID: volumerpc.AnonymousLocation(own.Name), Storage: plain, EngineName: own.Name}
	tracked.Identity, err = identityOf(own.Mountpoint) // without it, the inventory stores no label
	n.ok(err)
	n.report(tracked, "db-anonymous")
	n.protectIdle(n.ctx)
	n.wantProtected(l, true, "with only the containers of ended tasks")
	n.wantProtected(tracked, true, "a tracked anonymous volume")
	n.want(own.Mountpoint, "cat f", "rows")
	n.wantIntact(l, data)
}

// dyingEngine fails from the nth change of a volume on, which it may have made.
type dyingEngine struct {
	volumeEngine
	left    *int
	applies bool
}

func (e dyingEngine) change(apply func() error) error {
	*e.left--
	if *e.left > 0 {
		return apply()
	}
	if *e.left == 0 && e.applies {
		_ = apply()
	}
	return errdefs.ErrUnavailable
}

func (e dyingEngine) CreateVolume(ctx context.Context, v engine.Volume) (created engine.Volume, _ error) {
	err := e.change(func() (err error) {
		created, err = e.volumeEngine.CreateVolume(ctx, v)
		return err
	})
	return created, err
}

func (e dyingEngine) RemoveVolume(ctx context.Context, name string) error {
	return e.change(func() error { return e.volumeEngine.RemoveVolume(ctx, name) })
}

// interrupt starts to protect a volume with an engine that dies.
func (n *node) interrupt(l volumespec.Location, step int, applies bool) {
	n.t.Helper()
	earlier := New(n.cfg)
	earlier.engine = dyingEngine{volumeEngine: earlier.engine, left: &step, applies: applies}
	earlier.prunable.Store(l.EngineName, l)
	earlier.protectIdle(n.ctx)
	if o, isExamined := n.observe(l); isExamined {
		n.t.Fatalf("a volume that is being recreated was reported: %+v", o)
	}
}

func TestDockerProtectionSurvivesACrash(t *testing.T) {
	const changes = 4 // the holder and the volume are each created and removed
	n := newNode(t)
	for step := 1; step <= changes; step++ {
		for _, applies := range []bool{false, true} {
			l, data := n.unprotected("shoal-test-" + id.New())
			n.interrupt(l, step, applies)
			n.ok(n.resumeRecreations(n.ctx))
			n.wantIntact(l, data)
			n.protectIdle(n.ctx)
			n.wantProtected(l, true, "after a crash")
		}
	}

	l, data := n.unprotected("shoal-test-" + id.New())
	n.interrupt(l, 3, false)
	n.sh("/", "docker volume create "+l.EngineName+"; echo other >"+filepath.Join(data, "g"))
	_, err := n.prepare("db.1", assignment.Volume{Location: l})
	n.fails(err, errdefs.IsUnavailable, "docker volume rm "+l.EngineName)
	n.want(data, "cat g; docker volume rm "+l.EngineName+" >/dev/null", "other")
	n.want(n.data(l), "ls", "f")
	n.wantIntact(l, data)
}
