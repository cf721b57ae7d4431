package executor

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/core/assignment"
	"shoal/internal/apierr"
	"shoal/worker/engine"
)

// pauseName is not a valid name for another container.
const pauseName = "_pause"

// needsPause reports whether the network must outlive each container of a task.
func needsPause(run runspec.Spec) bool { return run.Pod && len(run.Sidecars) > 0 }

// holder returns the container whose namespaces the sidecars join.
func (t *task) holder() *member { return cmp.Or(t.pause, t.main) }

// ownsNetwork reports whether the container has a network namespace of its own.
func (o order) ownsNetwork() bool {
	return o.role == rolePause || o.role != roleSidecar && !needsPause(hooksOf(o.owner))
}

// pauseSpec returns a container with the network settings of a task, and no privileges.
func pauseSpec(t assignment.Task) *assignment.Spec {
	s, main, run := *t.Spec, t.Spec.Task.ContainerSpec, t.Spec.Run
	s.Task = swarm.TaskSpec{Networks: s.Task.Networks, LogDriver: &swarm.Driver{Name: "none"}, ContainerSpec: &swarm.ContainerSpec{
		Image: engine.PauseImage, Command: []string{engine.PauseProgram}, StopSignal: "SIGKILL", StopGracePeriod: new(time.Second),
		User: "65535:65535", ReadOnly: true, CapabilityDrop: []string{"ALL"},
		Hostname: hostnameOf(t), Hosts: main.Hosts, DNSConfig: main.DNSConfig, Sysctls: main.Sysctls,
	}}
	s.Run = &runspec.Spec{
		Domainname: run.Domainname, MacAddress: run.MacAddress, Addresses: run.Addresses,
		Ports: run.Ports, ExposedPorts: run.ExposedPorts, PublishAllPorts: run.PublishAllPorts,
		IpcMode: run.IpcMode, UTSMode: run.UTSMode, UsernsMode: run.UsernsMode, ShmSize: run.ShmSize,
	}
	return &s
}

// removeNetworkSettings removes what the engine refuses for a container in the network namespace of another.
func removeNetworkSettings(s *engine.Spec) {
	c, h := s.Config, s.HostConfig
	c.Hostname, c.Domainname, c.ExposedPorts, s.MacAddress = "", "", nil, ""
	h.DNS, h.DNSSearch, h.DNSOptions, h.ExtraHosts, h.PortBindings, h.PublishAllPorts = nil, nil, nil, nil, nil, false
	h.Sysctls = maps.Clone(h.Sysctls)
	maps.DeleteFunc(h.Sysctls, func(key, _ string) bool { return strings.HasPrefix(key, "net.") })
}

func (e *Executor) buildPause(ctx context.Context, o order, spec engine.Spec) (engine.Spec, error) {
	if err := e.providePauseImage(ctx); err != nil {
		return spec, fmt.Errorf("create image %s: %w", engine.PauseImage, err)
	}
	attachment, err := e.attach(ctx, o.owner, o.isRestart)
	return attached(spec, attachment), err
}

func (e *Executor) providePauseImage(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, makeTime)
	defer cancel()
	if err := e.imageImport.Acquire(ctx, 1); err != nil {
		return err
	}
	defer e.imageImport.Release(1)
	if _, err := e.cfg.Engine.Image(ctx, engine.PauseImage); !errdefs.IsNotFound(err) {
		return err
	}
	importer, ok := e.cfg.Engine.(interface{ ImportPauseImage(context.Context) error })
	if !ok {
		return apierr.Precondition("the engine of this node cannot import images")
	}
	return importer.ImportPauseImage(ctx)
}
