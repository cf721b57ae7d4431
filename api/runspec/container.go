package runspec

import "github.com/docker/docker/api/types/swarm"

// Features are the options that the worker implements itself, for any container of a task.
type Features struct {
	Probes *Probes `json:",omitempty"`
	// Env is evaluated in order, after the Env of the ContainerSpec.
	Env []EnvVar `json:",omitempty"`
	// ExpandArgs expands $(NAME) in the command and its arguments, like [EnvVar.Value].
	ExpandArgs bool          `json:",omitempty"`
	Mounts     []VolumeMount `json:",omitempty"`
	// NonRoot rejects the task if the container would run as root.
	NonRoot bool `json:",omitempty"`
}

// Container is an init container or a sidecar. It has the network identity of the task's
// main container: addresses, hostname, resolvers and /etc/hosts.
type Container struct {
	Name string
	// Spec has no secrets, configs or network settings, and no mounts but tmpfs. Mounts
	// and Env refer to those of the service.
	Spec   swarm.ContainerSpec
	Limits *swarm.Limit `json:",omitempty"` // reservations are the service's, for the whole task
	Features

	// The remaining fields are those of [Spec].
	Pull        string            `json:",omitempty"`
	Platform    string            `json:",omitempty"`
	Privileged  bool              `json:",omitempty"`
	SecurityOpt []string          `json:",omitempty"`
	Runtime     string            `json:",omitempty"`
	Tmpfs       map[string]string `json:",omitempty"`
	ShmSize     int64             `json:",omitempty"`
	PostStart   []Hook            `json:",omitempty"`
	PreStop     []Hook            `json:",omitempty"`
	Resources
}

// ContainerLabel is the label, and the log attribute, that holds the name of an init
// container or a sidecar.
const ContainerLabel = "shoal.task.container"

// ContainerName returns the engine's name for the init container or sidecar called name,
// given that of the task's main container. An empty name stands for the main container.
func ContainerName(main, name string) string {
	if name == "" {
		return main
	}
	return main + "-" + name
}

// NewContainer returns a container with those options of run that a container can have.
// run may be nil.
func NewContainer(name string, spec swarm.ContainerSpec, limits *swarm.Limit, run *Spec) Container {
	if run == nil {
		run = &Spec{}
	}
	return Container{
		Name: name, Spec: spec, Limits: limits, Features: run.Features,
		Pull: run.Pull, Platform: run.Platform, Privileged: run.Privileged, SecurityOpt: run.SecurityOpt, Runtime: run.Runtime,
		Tmpfs: run.Tmpfs, ShmSize: run.ShmSize, PostStart: run.PostStart, PreStop: run.PreStop, Resources: run.Resources,
	}
}

// Options returns the options of c as a Spec. It is the inverse of [NewContainer].
func (c *Container) Options() *Spec {
	return &Spec{
		Features: c.Features,
		Pull:     c.Pull, Platform: c.Platform, Privileged: c.Privileged, SecurityOpt: c.SecurityOpt, Runtime: c.Runtime,
		Tmpfs: c.Tmpfs, ShmSize: c.ShmSize, PostStart: c.PostStart, PreStop: c.PreStop, Resources: c.Resources,
	}
}
