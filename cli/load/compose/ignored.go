package compose

import (
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
)

// dropSharedNamespaces removes the references to other containers, which Swarm ignores.
func (c *converter) dropSharedNamespaces() {
	for name, s := range c.p.Services {
		for key, mode := range map[string]*string{"network_mode": &s.NetworkMode, "ipc": &s.Ipc, "pid": &s.Pid} {
			if strings.HasPrefix(*mode, types.ContainerPrefix) && c.in.rendered == nil {
				c.note(c.pathOf(name).next(key), "ignored, as in Swarm: tasks cannot share a namespace with another container, and get their own")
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
