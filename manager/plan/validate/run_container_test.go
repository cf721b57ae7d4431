package validate

import (
	"testing"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
)

func TestTaskPartValidation(t *testing.T) {
	spec := &swarm.ServiceSpec{TaskTemplate: swarm.TaskSpec{ContainerSpec: &swarm.ContainerSpec{
		Mounts:  []mount.Mount{{Type: mount.TypeVolume, Source: "db", Target: "/.shoal/db"}, {Type: mount.TypeTmpfs, Target: "/tmp"}},
		Secrets: []*swarm.SecretReference{{SecretID: "id", SecretName: "key", File: &swarm.SecretReferenceFileTarget{Name: "key"}}},
	}}}
	for want, change := range map[string]func(r *runspec.Spec){
		"":                            func(*runspec.Spec) {},
		"Env[0].Name":                 func(r *runspec.Spec) { r.Env[0].Name = "A=B" },
		"Env[0]: set at most one":     func(r *runspec.Spec) { r.Env[0].Value = "x" },
		"Env[0].Config":               func(r *runspec.Spec) { r.Env[0] = runspec.EnvVar{Name: "A", Config: "/run/secrets/key"} },
		"Env[0].Field":                func(r *runspec.Spec) { r.Env[0] = runspec.EnvVar{Name: "A", Field: "pod.ip"} },
		"Env[0].Value":                func(r *runspec.Spec) { r.Env[0] = runspec.EnvVar{Name: "A", Value: "\x00"} },
		"Volumes[1].Name":             func(r *runspec.Spec) { r.Volumes[1].Name = "../x" },
		"Volumes[0]: set exactly one": func(r *runspec.Spec) { r.Volumes[0].Scratch = &runspec.Scratch{} },
		"no mount with that target":   func(r *runspec.Spec) { r.Volumes[0].Mount = "/other" },
		"use Scratch":                 func(r *runspec.Spec) { r.Volumes[0].Mount = "/tmp" },
		"Scratch.Size":                func(r *runspec.Spec) { r.Volumes[0] = runspec.Volume{Name: "db", Scratch: &runspec.Scratch{Size: 1}} },
		"Files[0].Path":               func(r *runspec.Spec) { r.Volumes[1].Directory.Files[0].Path = "a/../../b" },
		"Files[1].Path":               func(r *runspec.Spec) { r.Volumes[1].Directory.Files[1].Path = "tls/key/x" },
		"Files[1].Mode":               func(r *runspec.Spec) { r.Volumes[1].Directory.Files[1].Mode = 0o4755 },
		"Mounts[0].Volume":            func(r *runspec.Spec) { r.Mounts[0].Volume = "other" },
		"Mounts[0].Target":            func(r *runspec.Spec) { r.Mounts[0].Target = "/" },
		"Mounts[0].Subpath":           func(r *runspec.Spec) { r.Mounts[0].Subpath = "/a" },
		"duplicate mount point":       func(r *runspec.Spec) { r.Mounts[0].Target = "/run/secrets/key" },
		"requires Run.Pod":            func(r *runspec.Spec) { r.StartOrder = []string{"init"} },
		"add the init container":      func(r *runspec.Spec) { r.Pod = true },
		"StartOrder[1]":               func(r *runspec.Spec) { r.Pod, r.StartOrder = true, []string{"init", "init"} },
		"Env[0].Capacity": func(r *runspec.Spec) {
			r.Env = []runspec.EnvVar{{Name: "A", Capacity: &runspec.Capacity{NanoCPUs: -1}}}
		},
		"Sidecars[0].Name":              func(r *runspec.Spec) { r.Sidecars[0].Name = "init" },
		"Sidecars[0].Env[0].Secret":     func(r *runspec.Spec) { r.Sidecars[0].Env = []runspec.EnvVar{{Name: "A", Secret: "other"}} },
		"Sidecars[0], container proxy":  func(r *runspec.Spec) { r.Sidecars[0].Spec.Image = "" },
		"cannot have Hostname":          func(r *runspec.Spec) { r.Sidecars[0].Spec.Hostname = "x" },
		"only tmpfs":                    func(r *runspec.Spec) { r.Sidecars[0].Spec.Mounts = spec.TaskTemplate.ContainerSpec.Mounts },
		"InitContainers[0].NonRoot":     func(r *runspec.Spec) { r.InitContainers[0].NonRoot, r.InitContainers[0].Spec.User = true, "0:1" },
		"an init container cannot have": func(r *runspec.Spec) { r.InitContainers[0].PreStop = []runspec.Hook{{Cmd: []string{"x"}}} },
	} {
		r := &runspec.Spec{
			Volumes: []runspec.Volume{
				{Name: "db", Mount: "/.shoal/db"},
				{Name: "files", Directory: &runspec.Directory{Files: []runspec.File{{Path: "tls/key", Secret: "key"}, {Path: "tls/name", Field: runspec.FieldTaskID}}}},
			},
			InitContainers: []runspec.Container{{Name: "init", Spec: swarm.ContainerSpec{Image: "busybox"}}},
			Sidecars:       []runspec.Container{{Name: "proxy", Spec: swarm.ContainerSpec{Image: "nginx"}}},
		}
		r.Env, r.Mounts = []runspec.EnvVar{{Name: "a.b", Secret: "key"}}, []runspec.VolumeMount{{Volume: "db", Target: "/db", Subpath: "a"}}
		change(r)
		wantRefusal(t, Run(r, spec), want)
	}
}

func TestAPlatformIsStoredInLowerCase(t *testing.T) {
	r := CanonicalRun(&runspec.Spec{Platform: "Linux/AMD64", Sidecars: []runspec.Container{{Platform: "linux/ARM64"}}})
	if err := validateImageRun(r); err != nil || r.Platform != "linux/amd64" || r.Sidecars[0].Platform != "linux/arm64" {
		t.Errorf("got %+v, %v", r, err)
	}
}
