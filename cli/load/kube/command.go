package kube

import (
	"fmt"
	"maps"
	"slices"

	"github.com/docker/docker/api/types/swarm"
	corev1 "k8s.io/api/core/v1"

	"shoal/internal/text/shellword"
)

// Commands returns the shoal commands for what the notes of charts do with kubectl.
func (r *Result) Commands() []string { return r.commands }

func (t *translator) suggestCommands() {
	add := func(format string, args ...any) {
		t.out.commands = appendNew(t.out.commands, fmt.Sprintf(format, args...))
	}
	add("shoal stack ps %s", t.stack)
	add("shoal stack logs %s", t.stack)
	for _, s := range t.out.Spec.Services {
		if s.Mode.ReplicatedJob == nil {
			add("shoal exec -it %s sh", s.Name)
		}
		for _, e := range s.Endpoints {
			for _, p := range e.Ports {
				if port := p.WithDefaults(); port.Protocol == swarm.PortConfigProtocolTCP {
					add("shoal port-forward %s %d:%d", s.Name, unprivileged(port.Port), port.TargetPort)
				}
			}
		}
	}
	for o := range each[corev1.Secret](t) {
		if o.hookCopy || o.test || o.hasPolicy(deletePolicyAnnotation, "hook-succeeded") {
			continue
		}
		for _, key := range slices.Sorted(maps.Keys(dataOf(o))) {
			add("shoal app get secret %s %s %s", t.stack, o.meta.Name, shellword.Quote(key))
		}
	}
}

// unprivileged returns a similar port that any user can listen on, such as 8080 for 80.
func unprivileged(port uint16) uint16 {
	if port < 1024 {
		return port + 8000
	}
	return port
}
