//go:build docker

package service

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api"
	"shoal/api/runspec"
	"shoal/api/volumespec"
	"shoal/integration/harness"
	"shoal/integration/lab/debian"
)

const shellImage = "lab/redis:debian" // it has busybox

func shellSpec(script string) swarm.ContainerSpec {
	return swarm.ContainerSpec{
		Image: shellImage, Command: []string{"sh", "-ec", script}, User: "999:999", ReadOnly: true, StopGracePeriod: new(time.Second),
	}
}

// partsService is on the network "back" and runs on h2.
func partsService(name string, c swarm.ContainerSpec, run *runspec.Spec) api.ServiceSpec {
	spec := api.ServiceSpec{Run: run}
	spec.Name, spec.TaskTemplate = name, swarm.TaskSpec{
		ContainerSpec: &c, Networks: []swarm.NetworkAttachmentConfig{{Target: "back"}},
		Placement:     &swarm.Placement{Constraints: []string{"node.role==worker"}},
		RestartPolicy: &swarm.RestartPolicy{Condition: swarm.RestartPolicyConditionNone},
	}
	return spec
}

// partsDatabase uses its volumes like a database chart does.
func partsDatabase(secretID string) api.ServiceSpec {
	main := shellSpec("echo main runs; exec sleep 1d")
	main.Args = []string{"--password=$(PASSWORD)"}
	main.Mounts = []mount.Mount{
		{Type: mount.TypeCluster, Source: "data", Target: "/.shoal/data"},
		{Type: mount.TypeVolume, Source: "unused", Target: "/.shoal/unused"},
		{Type: mount.TypeVolume, Source: "plain", Target: "/plain", VolumeOptions: &mount.VolumeOptions{Subpath: "a/b"}},
	}
	main.Secrets = []*swarm.SecretReference{{SecretID: secretID, SecretName: "password", File: &swarm.SecretReferenceFileTarget{Name: "/.shoal/password"}}}
	setup := runspec.Container{
		Name: "setup", Spec: shellSpec("/scripts/setup.sh"),
		Mounts: []runspec.VolumeMount{{Volume: "scripts", Target: "/scripts"}, {Volume: "work", Target: "/scratch"}, {Volume: "data", Target: "/data"}},
	}
	wait := runspec.Container{Name: "wait", Spec: shellSpec("echo waiting; until timeout 1 wget -qO- http://peer:8080 >/dev/null; do sleep 0.2; done")}
	proxy := runspec.Container{
		Name: "proxy", Spec: shellSpec("echo proxy runs; echo shared >/dev/shm/x; exec httpd -f -p 8081 -h /memory"),
		Mounts: []runspec.VolumeMount{{Volume: "memory", Target: "/memory"}, {Volume: "data", Target: "/logs", Subpath: "logs"}},
		Probes: &runspec.Probes{Readiness: &runspec.Probe{TCP: &runspec.TCPProbe{Port: 8081}, Period: 200 * time.Millisecond}},
	}
	const script = "#!/bin/sh\nset -e\necho setup runs\necho $(hostname -f) $(hostname -i) >>/scratch/db.conf\nmkdir -m 700 /data/db-0\n"
	lookup := runspec.Container{Name: "lookup", Spec: swarm.ContainerSpec{Image: harness.Image, Command: []string{"/bin/web", "lookup", "db-0.peers"}}}
	spec := partsService("db", main, &runspec.Spec{
		Identity: "db", Domainname: "peers.default.svc.cluster.local", FSGroup: &runspec.FSGroup{GID: 2000},
		InitContainers: []runspec.Container{lookup, setup, wait}, Sidecars: []runspec.Container{proxy},
		Volumes: []runspec.Volume{
			{Name: "data", Mount: "/.shoal/data"},
			{Name: "work", Scratch: &runspec.Scratch{}},
			{Name: "memory", Scratch: &runspec.Scratch{Memory: true, Size: 1 << 20}},
			{Name: "scripts", Directory: &runspec.Directory{Files: []runspec.File{{Path: "setup.sh", Mode: 0o755, Content: script}}}},
			{Name: "keys", Directory: &runspec.Directory{Files: []runspec.File{{Path: "tls/key", Mode: 0o400, Secret: "/.shoal/password"}}}},
		},
		NonRoot: true, ExpandArgs: true,
		Env: []runspec.EnvVar{
			{Name: "PASSWORD", Secret: "/.shoal/password"},
			{Name: "NAME", Field: runspec.FieldTaskHostname},
			{Name: "IP", Field: runspec.FieldTaskIP},
			{Name: "NODE", Field: runspec.FieldNodeIP},
			{Name: "URL", Value: "db://$(PASSWORD)@$(NAME)"},
		},
		Mounts: []runspec.VolumeMount{
			{Volume: "data", Target: "/var/lib/db", Subpath: "$(NAME)", ExpandSubpath: true},
			{Volume: "keys", Target: "/usr/share"},
			{Volume: "work", Target: "/usr/share/db.conf", Subpath: "db.conf"},
			{Volume: "memory", Target: "/memory"},
		},
	})
	spec.Endpoints = []api.Endpoint{{Name: "peers", Headless: true, PublishNotReady: true}}
	spec.EndpointSpec = &swarm.EndpointSpec{Ports: []swarm.PortConfig{{TargetPort: 8081, PublishedPort: 8081}}}
	return spec
}

// taskParts runs a task with init containers, a sidecar and each kind of volume, across
// restarts of its daemon.
func taskParts(t *testing.T, s *harness.Site) {
	h1, h2 := s.Host(1), s.Host(2)
	harness.Available(t, s.LoadDebianImages(t.Context(), debian.Redis()))
	client := harness.Client(t, h1)
	create := func(spec api.ServiceSpec) {
		_, err := client.CreateService(t.Context(), spec)
		harness.Must(t, err)
	}
	harness.Shoal(t, h1, "network", "create", "-d", "overlay", "back")
	harness.Must(t, client.CreateClaim(t.Context(), volumespec.Claim{Name: "data", Access: volumespec.SingleWriter}))
	secret, err := client.SecretCreate(t.Context(), swarm.SecretSpec{Name: "password", Data: []byte("hunter2")})
	harness.Must(t, err)
	_, err = h2.Run(t.Context(), "mkdir", "-p", harness.EngineDocker(t, h2, "volume", "inspect", "-f", "{{.Mountpoint}}", harness.EngineDocker(t, h2, "volume", "create", "plain"))+"/a/b")
	harness.Must(t, err)
	create(partsDatabase(secret.ID))
	harness.AwaitOutput(t, h1, "why db", "init container wait", "waiting")
	harness.Must(t, h2.Daemon().Kill9())
	harness.StartDaemon(t, h2)
	create(partsService("peer", swarm.ContainerSpec{Image: harness.Image}, nil))
	harness.AwaitOutput(t, h1, "service ps db --format {{.CurrentState}}{{.Error}}", "Running")
	harness.Must(t, h2.Daemon().Kill9())
	harness.StartDaemon(t, h2)
	s.AwaitReady(t, h1, 2)

	for script, want := range map[string]string{
		"echo $URL $NODE; hostname -f; id -G":                             "db://hunter2@db-0 " + h2.Addr + "\ndb-0.peers.default.svc.cluster.local\n999 2000",
		`[ "$(cat /usr/share/db.conf)" = "$(hostname -f) $IP" ]; echo $?`: "0",
		"ls /usr/share; cat /usr/share/tls/key; ls /.shoal/volumes":       "db.conf\ntls\nhunter2",
		"stat -c '%a %u:%g' /var/lib/db /usr/share/tls/key /memory":       "700 999:2000\n440 0:2000\n2777 0:2000",
		"touch /var/lib/db/x /plain/x; touch /usr/share/x || echo ro":     "ro",
		"cp /dev/shm/x /memory/x; wget -qO- http://127.0.0.1:8081/x":      "shared",
	} {
		if got := strings.TrimSpace(harness.Shoal(t, h1, "exec", "db.1", "sh", "-ec", "exec 2>/dev/null; "+script)); got != want {
			t.Errorf("%s: got %q, want %q", script, got, want)
		}
	}
	harness.AwaitOutput(t, h1, "exec --container proxy db.1 stat -c %a:%g /logs", "2775:2000")
	harness.AwaitOutput(t, h1, "exec peer.1 /bin/web get http://"+h1.Addr+":8081/x", "shared") // the sidecar, through the routing mesh
	harness.AwaitOutput(t, h1, "service logs db", "setup runs", "main runs", "proxy runs")
	if got := harness.Shoal(t, h1, "logs", "--raw", "--container", "setup", "db"); strings.TrimSpace(got) != "setup runs" {
		t.Errorf("log of the init container: %q", got)
	}
	shown := harness.Docker(t, h1, "container", "inspect", "db.1") + harness.Docker(t, h2, "ps", "--no-trunc") + harness.Shoal(t, h1, "service", "inspect", "db")
	if strings.Contains(shown, "hunter2") || !strings.Contains(shown, "--password=$(PASSWORD)") {
		t.Errorf("the secret is not redacted:\n%s", shown)
	}
	volume, err := client.InspectVolume(t.Context(), "data")
	harness.Must(t, err)
	if _, err := h2.Docker(t.Context(), "volume", "rm", volume.Location.EngineName); err == nil || !strings.Contains(err.Error(), "in use") {
		t.Errorf("removing a volume of which only subpaths are mounted: %v", err)
	}
	harness.Shoal(t, h1, "volume", "snapshot", "create", "data", "first")

	escape := partsService("escape", shellSpec("sleep 1d"), &runspec.Spec{Volumes: []runspec.Volume{{Name: "work", Scratch: &runspec.Scratch{}}}})
	escape.Run.Mounts = []runspec.VolumeMount{{Volume: "work", Target: "/scratch", Subpath: "link"}}
	escape.Run.InitContainers = []runspec.Container{{Name: "link", Spec: shellSpec("ln -s .. /scratch/link")}}
	escape.Run.InitContainers[0].Mounts = []runspec.VolumeMount{{Volume: "work", Target: "/scratch"}}
	create(escape)
	create(partsService("broken", shellSpec("sleep 1d"), &runspec.Spec{InitContainers: []runspec.Container{{Name: "check", Spec: shellSpec("echo no schema; exit 3")}}}))
	shm := partsService("shm", shellSpec("sleep 1d"), &runspec.Spec{Tmpfs: map[string]string{"/dev/shm": ""}})
	shm.Run.Sidecars = []runspec.Container{{Name: "side", Spec: shellSpec("echo side runs; sleep 1d")}}
	create(shm)
	harness.AwaitOutput(t, h1, "logs shm", "[side]", "side runs")
	harness.AwaitOutput(t, h1, "why escape", "escapes")
	harness.AwaitOutput(t, h1, "why broken", "init container check: non-zero exit (3)", "no schema")

	harness.EngineDocker(t, h2, "kill", harness.EngineDocker(t, h2, "ps", "-q", "--filter", "label=shoal.task.container=proxy"))
	harness.AwaitOutput(t, h1, "why db", "sidecar proxy: non-zero exit (137)")
	harness.Shoal(t, h1, "service", "rm", "db", "peer", "escape", "broken", "shm")
	harness.WaitFor(t, "the removal of containers, mounts and scratch volumes", func() (string, bool) {
		left, err := h2.Run(t.Context(), "sh", "-c", "grep -F .volumes/ /proc/mounts; ls "+h2.StateDir()+"/worker/scratch")
		left += harness.EngineDocker(t, h2, "ps", "-aq")
		return fmt.Sprint(left, err), err == nil && strings.TrimSpace(left) == ""
	})
}
