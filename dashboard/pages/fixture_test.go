package pages

import (
	"testing"
	"time"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/appspec"
	"shoal/api/failure"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
	"shoal/core/taskstate"
	"shoal/raftstore/state"
	"shoal/raftstore/state/statetest"
)

// newShop returns a cluster with an object of every kind. text is in their names, labels
// and messages, and is the name of the stack and the release.
func newShop(t *testing.T, text string) *cluster {
	node := statetest.Node("n1", statetest.Label(text, text), func(n *state.Node) { n.Description.Hostname = text })
	job, jobRevision := statetest.Service("report", 1, func(s *swarm.ServiceSpec) {
		s.TaskTemplate.ContainerSpec.Image = text
		s.Mode = swarm.ServiceMode{ReplicatedJob: &swarm.ReplicatedJob{MaxConcurrent: new(uint64(1)), TotalCompletions: new(uint64(1))}}
	})
	job.JobStatus = &swarm.JobStatus{}
	network := &state.Network{}
	network.ID, network.Spec.Name, network.Spec.Labels = "net1", text, map[string]string{stackspec.Label: text}
	store := statetest.New(node, statetest.Node("n2", statetest.Down), job, jobRevision, network,
		&state.Audit{ID: "a1", Who: text, Call: text, What: []string{text}})
	store.Put(webService(text)...)
	store.Put(release(text, text)...)
	store.Put(volume("v1", text+"_data"))
	finalized := &state.Cluster{FeatureLevel: state.Level}
	finalized.ID = "cluster"
	store.Put(finalized, &state.Failure{Record: failure.Failure{
		ID: "f1", Kind: failure.Crash, ServiceID: "web", Service: "web", TaskID: "reaped", Task: "web.2", Message: text, Logs: "panic: " + text,
	}})
	return newCluster(t, store)
}

// webService is at revision 2 and has one of its two replicas.
func webService(text string) []state.Object {
	spec := func(image string) func(*swarm.ServiceSpec) {
		return func(s *swarm.ServiceSpec) {
			s.Labels = map[string]string{stackspec.Label: text, "note": text}
			s.TaskTemplate.ContainerSpec = &swarm.ContainerSpec{
				Image: image, Env: []string{"DB_PASSWORD=password-of-" + image, "DSN=sensitive-value-" + image, "NOTE=" + text + image},
				Dir: "/" + text + image,
			}
		}
	}
	_, previous := statetest.Service("web", 2, spec("web:1"))
	web, current := statetest.Service("web", 2, spec("web:2"))
	web.Revision, current.Number, web.PreviousRevision, web.PreviousSpec = 2, 2, 1, &previous.Spec
	return []state.Object{
		web, previous, current,
		statetest.Task("t1", "web", 1, "n1", func(t *state.Task) { t.Revision = 2 }),
		statetest.Task("t2", "web", 2, "n1", statetest.Desired(taskstate.Shutdown), statetest.Observed(taskstate.Failed),
			func(t *state.Task) { t.Status.Err = text }),
	}
}

// release has two revisions, which differ in a plain and in a sensitive value.
func release(name, text string) []state.Object {
	r := &state.Release{Name: name, NextRevision: 3, Operation: appspec.Operation{
		Type: appspec.OpUpgrade, Revision: 2, StartedAt: time.Now(), FinishedAt: time.Now(),
		Steps: []appspec.Step{{Type: appspec.StepHook, State: appspec.StepSucceeded, Hook: text, Logs: text}},
	}}
	objects := []state.Object{r}
	for i, version := range []string{"1", "2"} {
		number, chart := uint64(i+1), appspec.Chart{Name: text, Version: version}
		r.History = append(r.History, appspec.Revision{
			Number: number, Chart: chart, Description: text, Status: []appspec.Status{appspec.Superseded, appspec.Deployed}[i],
		})
		sensitive := "sensitive-value-web:" + version
		objects = append(objects, &state.ReleaseContent{Release: name, Number: number, Content: appspec.Content{
			Chart: chart, Notes: text, Computed: "size: 1" + version + "\ndsn: " + sensitive, Sensitive: []string{sensitive},
		}})
	}
	return objects
}

func volume(id, name string) *state.PersistentVolume {
	return &state.PersistentVolume{
		ID: id, Name: name, Phase: volumespec.Ready, BackupAt: time.Now().Add(-3 * time.Hour),
		Location: volumespec.Location{ID: id, NodeID: "n1", Storage: volumespec.Storage{Driver: volumespec.Directory}},
	}
}
