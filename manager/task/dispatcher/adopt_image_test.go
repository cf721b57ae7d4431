package dispatcher

import (
	"testing"
	"time"

	"github.com/docker/docker/api/types/mount"

	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/core/assignment"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// restoredWriter is restoredStore with db:1 in revision 2 of web, which writes to v1. Revision 1 has db:0, and n3 has nothing of web.
func restoredWriter() *statetest.Store {
	store := restoredStore()
	s, p := *store.View().Service("web"), *store.View().PersistentVolume("v1")
	for number, image := range []string{"db:0", "db:1"} {
		s.PreviousSpec = new(s.Spec)
		s.Spec = specWithImages(s.Spec, assignment.Images{Main: image})
		s.Spec.TaskTemplate.ContainerSpec.Mounts = []mount.Mount{{Type: mount.TypeVolume, Source: "data", Target: "/data"}}
		s.Revision = uint64(number + 1)
		store.Put(&state.Revision{ServiceID: s.ID, Number: s.Revision, Spec: s.Spec})
	}
	s.PreviousRevision = 1
	p.Slots = []string{s.Spec.Name + ".1"}
	store.Put(&s, &p, statetest.Node("n3", func(n *state.Node) { n.AwaitsTasks = true }))
	cluster := *store.View().Cluster()
	cluster.RestoredAt = store.View().Revision("web", 2).CreatedAt.Add(time.Nanosecond)
	store.Put(&cluster)
	return store
}

func writerReport(store *statetest.Store, nodeID string, revision uint64, image string) Opened {
	v := store.View()
	w := assignment.Writer{ServiceName: v.Service("web").Spec.Name, Revision: revision, StartedAt: v.Cluster().RestoredAt, Images: assignment.Images{Main: image}}
	return Opened{NodeID: nodeID, Held: &assignment.Held{Writers: []assignment.Writer{w}}}
}

func adoptReports(t *testing.T, store *statetest.Store, reports ...Opened) *state.View {
	t.Helper()
	changes, _, err := planAdoptions(store.View(), reports, store.View().Cluster().RestoredAt.Add(time.Second))
	if err != nil {
		t.Fatal(err)
	}
	return apply(t, store, changes)
}

func TestWhichImageAWriterGetsAfterARestore(t *testing.T) {
	type report struct {
		nodeID   string
		revision uint64
		image    string
	}
	type edit = func(*statetest.Store, *assignment.Writer)
	updateTo := func(image string) edit {
		return func(store *statetest.Store, _ *assignment.Writer) {
			s := *store.View().Service("web")
			s.Spec = specWithImages(s.Spec, assignment.Images{Main: image})
			store.Put(store.View().Revise(&s, nil, 0), &s)
		}
	}
	for name, c := range map[string]struct {
		reports []report
		edit    edit
		want    string
	}{
		"a new digest":                   {[]report{{"n1", 3, "db:1@sha256:2"}}, nil, "db:1@sha256:2"},
		"another repository":             {[]report{{"n1", 7, "fork:2"}}, nil, "fork:2"},
		"the backup has its revision":    {[]report{{"n1", 1, "db:0"}}, nil, "db:1"},
		"a number from another epoch":    {[]report{{"n1", 1, "db:2"}}, nil, "db:2"},
		"the later node reports last":    {[]report{{"n1", 7, "db:2"}, {"n2", 8, "db:3"}}, nil, "db:3"},
		"the later node reports first":   {[]report{{"n2", 8, "db:3"}, {"n1", 7, "db:2"}}, nil, "db:3"},
		"the volume has moved":           {[]report{{"n3", 7, "db:2"}}, nil, "db:2"},
		"a stranger names a repository":  {[]report{{"n3", 7, "fork:2"}}, nil, "db:1"},
		"a stranger names a build":       {[]report{{"n3", 7, "db:2"}}, func(_ *statetest.Store, w *assignment.Writer) { w.Images.ID = "sha256:1" }, "db:1"},
		"it started before the backup":   {[]report{{"n1", 7, "db:2"}}, func(_ *statetest.Store, w *assignment.Writer) { w.StartedAt = time.Time{} }, "db:1"},
		"a user has chosen an image":     {[]report{{"n1", 7, "db:2"}}, updateTo("db:9"), "db:9"},
		"a user has changed other parts": {[]report{{"n1", 7, "db:2"}}, updateTo("db:1"), "db:2"},
		"the backup has no volume": {[]report{{"n1", 7, "db:2"}}, func(store *statetest.Store, _ *assignment.Writer) {
			store.Apply(state.Delete(state.KindPersistentVolume, "v1"))
		}, "db:1"},
	} {
		for _, atOnce := range []int{1, len(c.reports)} {
			store := restoredWriter()
			var reports []Opened
			for _, r := range c.reports {
				reports = append(reports, writerReport(store, r.nodeID, r.revision, r.image))
			}
			if c.edit != nil {
				c.edit(store, &reports[0].Held.Writers[0])
			}
			adoptReports(t, store, reports[:atOnce]...)
			v := adoptReports(t, store, reports[atOnce:]...)
			s := v.Service("web")
			if got := s.Spec.TaskTemplate.ContainerSpec.Image; got != c.want || imagesOf(v.Revision(s.ID, s.Revision)).Main != c.want {
				t.Errorf("%s: the image is %s, want %s", name, got, c.want)
			}
		}
	}
}

func TestNothingLeadsBackToTheImageOfTheBackup(t *testing.T) {
	store := restoredWriter()
	store.Put(statetest.Task("pending", "web", 3, ""))
	v := adoptReports(t, store, writerReport(store, "n1", 7, "db:2"))
	s := v.Service("web")
	if s.PreviousSpec != nil || s.PreviousRevision != 0 {
		t.Errorf("a failed update would roll back to revision %d", s.PreviousRevision)
	}
	for task := range v.TasksOfService("web") {
		mayStart := task.Status.State < taskstate.Running
		if task.Revision != s.Revision || !task.Outdated || mayStart {
			t.Errorf("task %s is %s, and its replacement gets revision %d", task.ID, task.Status.State, task.Revision)
		}
	}
}

func TestAWriterWithOnlyANewImageKeepsRunning(t *testing.T) {
	store := restoredWriter()
	later := *store.View().Revision("web", 2)
	later.Run = &runspec.Spec{Sidecars: []runspec.Container{{Name: "backup"}}}
	later.Run.Sidecars[0].Spec.Image = "backup:1"
	store.Put(new(later))
	images := assignment.Images{
		Main: "db:2", ID: "sha256:2", Labels: map[string]string{stackspec.ImageLabel: "db:2"}, Others: map[string]string{"backup": "backup:2"},
	}
	later.Spec = specWithImages(later.Spec, images)
	later.Run = runWithImages(later.Run, images)

	report, task := writerReport(store, "n1", 7, "db:2"), newerTask()
	task.SpecSum = new(specOf(&later, false)).Sum()
	report.Held.Tasks = []assignment.HeldTask{task}
	report.Held.Writers[0].Images = imagesOf(&later)
	v := adoptReports(t, store, report)
	s := v.Service("web")
	if got := imagesOf(v.Revision(s.ID, s.Revision)); !state.SameJSON(got, images) {
		t.Errorf("the images are %+v", got)
	}
	if adopted := v.Task("new"); adopted == nil || adopted.Outdated || adopted.Revision != s.Revision {
		t.Errorf("the task is %+v", adopted)
	}
}
