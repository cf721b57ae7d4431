package volume

import (
	"context"
	"encoding/json"
	"log/slog"
	"path/filepath"
	"slices"
	"testing"

	"github.com/containerd/errdefs"

	"shoal/api/volumespec"
	"shoal/core/volumerpc"
	fixture "shoal/integration/stored"
	"shoal/internal/test/tiertest"
	"shoal/worker/engine"
)

// emptyHost has an engine without volumes.
type emptyHost struct {
	volumeEngine
	root string
}

func (h emptyHost) Root() string                             { return h.root }
func (h emptyHost) DataRoot(context.Context) (string, error) { return h.root, nil }

func (emptyHost) Volumes(context.Context) ([]engine.Volume, bool, error) { return nil, true, nil }

func (emptyHost) VolumeUsers(context.Context, string) ([]engine.VolumeUser, error) { return nil, nil }

func (emptyHost) Volume(context.Context, string) (engine.Volume, error) {
	return engine.Volume{}, errdefs.ErrNotFound
}

func agentOfFixture(t *testing.T, f fixture.Fixture) *Agent {
	return New(Config{
		Host: emptyHost{root: f.Path()}, Parent: f.Path("volumes"), StateDir: f.Path(fixture.Worker, "worker"), Log: slog.New(slog.DiscardHandler),
	})
}

// recordedLocation returns that of the volume or snapshot with a name.
func recordedLocation(t *testing.T, f fixture.Fixture, kind, name string) volumespec.Location {
	t.Helper()
	for _, c := range fixture.Objects(t, f.Read(t, fixture.BackupLines)) {
		var object struct {
			Name     string
			Location volumespec.Location
		}
		if c.Kind == kind && json.Unmarshal(c.Object, &object) == nil && object.Name == name {
			return object.Location
		}
	}
	t.Fatalf("the fixture has no %s %s", kind, name)
	return volumespec.Location{}
}

func checkLocationData(t *testing.T, f fixture.Fixture, a *Agent, l volumespec.Location) {
	t.Helper()
	p, err := a.locate(t.Context(), l)
	if err != nil {
		t.Fatal(err)
	}
	f.CheckData(t, p.data)
}

func TestVolumesOfReleasesOpen(t *testing.T) {
	fixture.Each(t, fixture.LevelVolumes, func(t *testing.T, f fixture.Fixture) {
		a := agentOfFixture(t, f)
		data := recordedLocation(t, f, "persistentvolume", "data")
		snapshot := recordedLocation(t, f, "volumesnapshot", "before")
		known, err := a.Inventory(t.Context(), volumerpc.InventoryRequest{Locations: []volumespec.Location{data, snapshot}})
		if err != nil {
			t.Fatal(err)
		}
		for _, l := range []volumespec.Location{data, snapshot} {
			if !known.Locations[l.ID].Exists {
				t.Errorf("location %s does not exist in %+v", l.ID, known)
			}
			checkLocationData(t, f, a, l)
		}

		// Managers that have lost their state find the volume by the files beside its data.
		unknown, err := a.Inventory(t.Context(), volumerpc.InventoryRequest{Paths: []string{""}})
		i := slices.IndexFunc(unknown.Found, func(found volumerpc.Found) bool { return found.Location.ID == data.ID })
		if err != nil || i < 0 {
			t.Fatalf("location %s is not found in %+v: %v", data.ID, unknown, err)
		}
		found := unknown.Found[i]
		if !found.Active || found.Location.EngineName != data.EngineName {
			t.Errorf("found %+v, want it active as %s", found, data.EngineName)
		}
		if hasLabels := f.Level > fixture.LevelVolumes; !hasLabels {
			return
		}
		for _, difference := range fixture.Missing(t, found.Label, f.Read(t, filepath.Join("volumes", data.ID, "label.json"))) {
			t.Errorf("the label: %s", difference)
		}
	})
}

func TestRepositoriesOfReleasesRestore(t *testing.T) {
	if _, err := findTool(volumerpc.Restic); err != nil {
		tiertest.Unavailable(t, err)
	}
	fixture.Each(t, fixture.LevelVolumes, func(t *testing.T, f fixture.Fixture) {
		t.Parallel()
		var want []volumespec.Backup
		f.Decode(t, "expected/backups.json", &want)
		want = slices.DeleteFunc(want, func(b volumespec.Backup) bool { return b.Volume != "data" })
		a := agentOfFixture(t, f)
		request := volumerpc.RestoreRequest{
			To:         volumespec.Location{ID: "restored", Storage: volumespec.Storage{Driver: volumespec.Directory}},
			Repository: volumerpc.Repository{URL: f.Path("repository"), Password: fixture.RepositoryPassword},
			BackupID:   want[0].ID,
		}
		result, err := a.RestoreBackup(t.Context(), request, nil)
		if err != nil {
			t.Fatal(err)
		}
		if !result.TakenAt.Equal(want[0].TakenAt) || !slices.Equal(result.Bytes, []int64{want[0].Bytes}) {
			t.Errorf("restored %+v, want %+v", result, want[0])
		}
		checkLocationData(t, f, a, request.To)
	})
}
