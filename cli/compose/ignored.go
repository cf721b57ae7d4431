package compose

import (
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"shoal/cli/compose/internal/keytable"
	"shoal/cli/internal/extension"
)

// noteContainerLabel warns about a service label that is set on the containers.
func (c *converter) noteContainerLabel(p path, s types.ServiceConfig, label string) {
	if _, ok := s.Labels[label]; ok {
		c.note(p.next("labels", label), "has no effect on a container: move it to deploy.labels")
	}
}

// noteMisspelled warns about extensions that resemble want.
func (c *converter) noteMisspelled(p path, extensions types.Extensions, want string) {
	for key := range extensions {
		if key != want && keytable.Distance(key, want) <= len(want)/3 || want == extension.ScheduleKey && strings.HasPrefix(key, "x-cron") {
			c.note(p.next(key), "ignored; did you mean %q?", want)
		}
	}
}

// dropSharedNamespaces removes the references to other containers, which Swarm ignores.
func (c *converter) dropSharedNamespaces() {
	for name, s := range c.p.Services {
		for key, mode := range map[string]*string{"network_mode": &s.NetworkMode, "ipc": &s.Ipc, "pid": &s.Pid} {
			if strings.HasPrefix(*mode, types.ContainerPrefix) && c.in.rendered == nil {
				c.note(at("services", name, key), "ignored, as in Swarm: tasks cannot share a namespace with another container, and get their own")
				*mode = ""
			}
		}
		c.p.Services[name] = s
	}
}

// tolerate warns about something that "docker stack deploy" accepts. In a chart, which
// Docker cannot deploy, it is an error.
func (c *converter) tolerate(p path, item, format string, args ...any) {
	if c.in.rendered != nil {
		c.failAt(p, item, format, args...)
	} else {
		c.noteAt(p, item, "ignored: "+format, args...)
	}
}
