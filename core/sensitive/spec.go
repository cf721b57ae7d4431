package sensitive

import (
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/swarm"
	"github.com/docker/docker/api/types/swarm/runtime"

	"shoal/api"
	"shoal/api/autoscale"
	"shoal/api/ingress"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/api/volumespec"
)

// editSpec edits the own fields of a struct of a spec. testdata/public.txt lists the others.
// The data of secrets is left alone: no response has it, and it is needed to mask the output of tasks.
func (e editor) editSpec(pointer any) {
	switch s := pointer.(type) {
	case *api.ServiceSpec:
		s.RegistryAuth = e.text("registry login", s.RegistryAuth)
	case *swarm.Annotations:
		s.Labels = e.labels(s.Labels)
	case *swarm.ContainerSpec:
		s.Labels = e.labels(s.Labels)
		s.Env = e.variables(s.Env)
		s.Command = e.command("entrypoint", s.Command)
		s.Args = e.words("command", s.Args) // the first may be an argument of the image's entrypoint
	case *container.HealthConfig:
		s.Test = e.healthCheck(s.Test)
	case *runtime.PluginSpec:
		s.Env = e.variables(s.Env)
	case *swarm.ConfigSpec:
		s.Data = e.content("content of a config", s.Data)
	case *stackspec.InputFile:
		s.Data = e.content("file "+s.Name, s.Data)
	case *stackspec.Variable:
		s.Value = e.text("variable "+s.Name, s.Value)
	case *ingress.Route:
		e.editRoute(s)
	case *autoscale.Endpoint:
		s.URL = e.url("URL of the autoscaler", s.URL)
	default:
		e.editRunOptions(pointer)
		e.editResource(pointer)
	}
}

func (e editor) editRunOptions(pointer any) {
	switch s := pointer.(type) {
	case *runspec.Spec:
		s.Annotations = e.entries("annotation", s.Annotations)
	case *runspec.Hook:
		s.Cmd = e.command("command of a hook", s.Cmd)
		s.Env = e.variables(s.Env)
	case *runspec.EnvVar:
		s.Value = e.text("variable "+s.Name, s.Value)
	case *runspec.File:
		s.Content = e.text("file "+s.Path, s.Content)
	case *runspec.Probe:
		s.Exec = e.command("command of a probe", s.Exec)
	case *runspec.HTTPProbe:
		s.Path = e.query("path of a probe", s.Path)
	case *runspec.Header:
		s.Value = e.text("header "+s.Name, s.Value)
	case *container.DeviceRequest:
		s.Options = e.options(s.Options)
	}
}

// editResource edits what belongs to volumes, networks and drivers.
func (e editor) editResource(pointer any) {
	switch s := pointer.(type) {
	case *swarm.Driver:
		s.Options = e.options(s.Options)
	case *mount.Driver:
		s.Options = e.options(s.Options)
	case *mount.VolumeOptions:
		s.Labels = e.labels(s.Labels)
	case *swarm.NetworkAttachmentConfig:
		s.DriverOpts = e.options(s.DriverOpts)
	case *network.CreateOptions:
		s.Labels = e.labels(s.Labels)
		s.Options = e.options(s.Options)
	case *network.IPAM:
		s.Options = e.options(s.Options)
	case *volumespec.Storage:
		s.Options = e.options(s.Options)
	case *volumespec.Claim:
		s.Labels = e.labels(s.Labels)
	case *volumespec.Quiesce:
		s.Pre = e.command("pre-snapshot command", s.Pre)
		s.Post = e.command("post-snapshot command", s.Post)
	case *volumespec.BackupPolicy:
		s.VerifyCommand = e.command("verify_command", s.VerifyCommand)
	}
}

// editRoute leaves the headers that a route matches, which are part of its name.
func (e editor) editRoute(r *ingress.Route) {
	r.Users = e.words("users of a route", r.Users)
	r.ForwardAuth.Path = e.query("forward_auth", r.ForwardAuth.Path)
	r.SetHeaders = edited(r.SetHeaders, e.header)
	r.AddHeaders = edited(r.AddHeaders, e.header)
	r.ResponseHeaders = edited(r.ResponseHeaders, e.header)
	r.AddResponseHeaders = edited(r.AddResponseHeaders, e.header)
	r.CanaryHeader = e.header(r.CanaryHeader)
	r.CanaryCookie = e.header(r.CanaryCookie)
}

func (e editor) header(h ingress.Header) ingress.Header {
	h.Value = e.text("header "+h.Name, h.Value)
	return h
}
