package format

import (
	"fmt"
	"io"

	"shoal/api"
)

// PrettyEndpoints prints the named endpoints of a service for `service inspect --pretty`.
func PrettyEndpoints(w io.Writer, endpoints []api.Endpoint) {
	if len(endpoints) == 0 {
		return
	}
	fmt.Fprintln(w, "Endpoints:")
	for _, e := range endpoints {
		text := "virtual IP"
		if e.Headless {
			text = "headless"
		}
		if e.Headless && e.PublishNotReady {
			text += ", includes tasks that are not ready"
		}
		switch {
		case e.ExternalName != "":
			text = "alias of " + e.ExternalName
		case e.Hostname != "":
			text += ", only " + e.Hostname
		case e.SessionAffinity:
			text += ", session affinity"
		}
		if e.Namespace != "" {
			text += ", namespace " + e.Namespace
		}
		fmt.Fprintf(w, " %s:\t%s\n", e.Name, text)
		for _, p := range e.Ports {
			p = p.WithDefaults()
			line := fmt.Sprintf("  %d/%s -> %d", p.Port, p.Protocol, p.TargetPort)
			if p.Name != "" {
				line += " (" + p.Name + ")"
			}
			fmt.Fprintln(w, line)
		}
	}
	fmt.Fprintln(w)
}
