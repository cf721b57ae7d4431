package sensitive

import (
	"slices"
	"strings"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/events"
	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/volume"
)

// editEngineObject edits the own fields of a struct in which an engine repeats a spec.
func (e editor) editEngineObject(pointer any) {
	switch o := pointer.(type) {
	case *container.InspectResponse:
		if o.ContainerJSONBase != nil {
			o.ContainerJSONBase = new(*o.ContainerJSONBase)
			o.Path = e.command("program", []string{o.Path})[0]
			o.Args = e.words("arguments", o.Args)
		}
	case *container.Config:
		o.Labels = e.labels(o.Labels)
		o.Env = e.variables(o.Env)
		o.Entrypoint = e.command("entrypoint", o.Entrypoint)
		o.Cmd = e.words("command", o.Cmd)
	case *container.HostConfig:
		o.Annotations = e.entries("annotation", o.Annotations)
		o.LogConfig.Config = e.options(o.LogConfig.Config)
	case *container.HealthcheckResult:
		o.Output = e.text("output of a health check", o.Output)
	case *container.Summary:
		o.Labels = e.labels(o.Labels)
		o.Command = strings.Join(e.command("command", strings.SplitN(o.Command, " ", 2)), " ")
		o.HostConfig.Annotations = e.entries("annotation", o.HostConfig.Annotations)
	case *network.EndpointSettings:
		o.DriverOpts = e.options(o.DriverOpts)
	case *network.Inspect:
		o.Labels = e.labels(o.Labels)
		o.Options = e.options(o.Options)
	case *volume.Volume:
		o.Labels = e.labels(o.Labels)
		o.Options = e.options(o.Options)
	case *image.InspectResponse:
		e.editImage(o)
	case *events.Message:
		e.editEvent(o)
	}
}

func (e editor) editImage(o *image.InspectResponse) {
	if o.Config == nil {
		return
	}
	c := *o.Config
	c.Env = e.variables(c.Env)
	c.Entrypoint = e.command("entrypoint", c.Entrypoint)
	c.Cmd = e.words("command", c.Cmd)
	o.Config = &c
}

// editEvent edits an event of a container. Its attributes include the labels, and the action of an exec has the command.
func (e editor) editEvent(o *events.Message) {
	if o.Type != events.ContainerEventType {
		return
	}
	action, command, hasCommand := strings.Cut(string(o.Action), ": ")
	if hasCommand && strings.HasPrefix(action, "exec_") {
		o.Action = events.Action(action + ": " + e.text("command", command))
		o.Status = string(o.Action) //nolint:staticcheck // engines still send it
	}
	o.Actor.Attributes = editedMap(o.Actor.Attributes, func(key, value string) string {
		if slices.Contains([]string{"name", "image", "exitCode", "signal", "execID", "execDuration", "node.id", "node.name"}, key) {
			return value
		}
		return e.label(key, value)
	})
}
