package executor

import (
	"context"
	"os"
	"testing"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"
	"github.com/google/go-cmp/cmp"

	"shoal/api/runspec"
	"shoal/api/volumespec"
	"shoal/core/assignment"
)

func TestMountsOfTrackedVolumes(t *testing.T) {
	task := assignment.Task{Volumes: []assignment.Volume{
		{Source: "group:db", Location: volumespec.Location{EngineName: "db-1"}, ReadOnly: true},
		{Source: "data", Location: volumespec.Location{EngineName: "data-2"}},
	}}
	subpath := &mount.VolumeOptions{Subpath: "a/b"}
	mounts, err := volumeMounts(task, []mount.Mount{
		{Type: mount.TypeCluster, Source: "group:db", ClusterOptions: &mount.ClusterOptions{}},
		{Type: mount.TypeVolume, Source: "data", VolumeOptions: subpath},
		{Type: mount.TypeVolume, Source: "untracked"},
		{Type: mount.TypeImage, Source: "data"},
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := new(Executor).provideVolumes(t.Context(), task, mounts); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]mount.Mount{
		{Type: mount.TypeVolume, Source: "db-1", ReadOnly: true},
		{Type: mount.TypeVolume, Source: "data-2", VolumeOptions: subpath},
		{Type: mount.TypeVolume, Source: "untracked"},
		{Type: mount.TypeImage, Source: "data"},
	}, mounts); diff != "" {
		t.Error(diff)
	}
	subpath.Subpath = "a/../../b"
	if _, err := volumeMounts(task, []mount.Mount{{Type: mount.TypeVolume, Source: "data", VolumeOptions: subpath}}); !errdefs.IsInvalidArgument(err) {
		t.Errorf("a subpath that leaves the volume: %v", err)
	}
}

func TestNestedBindsFollowTheirDirectory(t *testing.T) {
	dir := t.TempDir()
	if err := os.Symlink("/elsewhere", dir+"/link"); err != nil {
		t.Fatal(err)
	}
	task := assignment.Task{UsedBinds: []string{dir + "/nas"}, Volumes: []assignment.Volume{
		{Source: "outer", HostPath: dir}, {Source: "db", HostPath: dir + "/db"},
	}}
	for source, want := range map[string]string{
		"": "outer:", "/a/b/": "outer:a/b", "/db": "db:", "/db/wal": "db:wal", "/dbx": "outer:dbx", "/link/x": "bind", "/nas": "bind", "x": "bind",
	} {
		mounts, err := volumeMounts(task, []mount.Mount{{Type: mount.TypeBind, Source: dir + source}})
		if err != nil {
			t.Fatal(err)
		}
		got := string(mounts[0].Type)
		if options := mounts[0].VolumeOptions; options != nil {
			got = mounts[0].Source + ":" + options.Subpath
		}
		if got != want {
			t.Errorf("%q: got %q, want %q", source, got, want)
		}
	}
}

// recordingVolumes notes the targets whose subpath may be created.
type recordingVolumes struct {
	Volumes
	created []string
}

func (r *recordingVolumes) Prepare(_ context.Context, v assignment.Volume, m mount.Mount) (mount.Mount, error) {
	if v.CreateSubpath {
		r.created = append(r.created, m.Target)
	}
	return m, nil
}

func TestAMissingPartIsCreatedOnlyIfItsMountAsks(t *testing.T) {
	dir := t.TempDir()
	binds := []mount.Mount{
		{Type: mount.TypeBind, Source: dir + "/a", Target: "/required"},
		{Type: mount.TypeBind, Source: dir + "/b", Target: "/option", BindOptions: &mount.BindOptions{CreateMountpoint: true}},
		{Type: mount.TypeBind, Source: dir + "/c", Target: "/short"},
	}
	task := assignment.Task{Volumes: []assignment.Volume{{Source: "outer", HostPath: dir}}, Spec: &assignment.Spec{}}
	task.Spec.Task.ContainerSpec = &swarm.ContainerSpec{Mounts: binds}
	task.Spec.Run = &runspec.Spec{Binds: []runspec.Bind{{Target: "/short"}}}
	mounts, err := volumeMounts(task, binds)
	if err != nil {
		t.Fatal(err)
	}
	volumes := &recordingVolumes{}
	executor := &Executor{cfg: Config{Volumes: volumes}}
	if err := executor.provideVolumes(t.Context(), task, mounts); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]string{"/option", "/short"}, volumes.created); diff != "" {
		t.Error(diff)
	}
}
