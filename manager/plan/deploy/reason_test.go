package deploy

import (
	"strings"
	"testing"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/api/stackspec"
)

func TestTaskChanges(t *testing.T) {
	pinned := func(digit string) string { return "postgres:17@sha256:" + strings.Repeat(digit, 64) }
	database := func() (s stackspec.Service) {
		s.TaskTemplate.ContainerSpec = &swarm.ContainerSpec{Image: pinned("a"), Env: []string{"A=1", "B=1", "C=1"}}
		return s
	}
	type service = *stackspec.Service
	for want, change := range map[string]func(service){
		"another digest of image postgres:17": func(s service) { s.TaskTemplate.ContainerSpec.Image = pinned("b") },
		"image postgres:18":                   func(s service) { s.TaskTemplate.ContainerSpec.Image = "postgres:18" },
		"another build, changed shm_size":     func(s service) { s.Run = &runspec.Spec{ImageID: "sha256:c", ShmSize: 1} },
		"changed variable A, variable C":      func(s service) { s.TaskTemplate.ContainerSpec.Env = []string{"A=2", "B=1"} },
		"changed command":                     func(s service) { s.TaskTemplate.ContainerSpec.Args = []string{"--password", "hunter2"} },
		"changed secrets":                     func(s service) { s.TaskTemplate.ContainerSpec.Secrets = []*swarm.SecretReference{{SecretID: "2"}} },
		"":                                    func(s service) { s.Labels = map[string]string{"team": "shop"} },
	} {
		to := database()
		change(&to)
		if got := strings.Join(taskChanges(database(), to), ", "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
