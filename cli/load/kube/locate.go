package kube

import (
	"cmp"
	"fmt"
	"maps"
	"strings"

	"go.yaml.in/yaml/v4"

	"shoal/cli/load/problem"
	"shoal/internal/apierr"
)

// LocateError adds the file, line, object and field to each problem in a manager's error, which may be nil.
func (r *Result) LocateError(err error) error { return problem.Locate(err, r.locate, r.Locate) }

// Locate is LocateError for a message without fields, such as a warning.
func (r *Result) Locate(message string) string { return problem.LocateText(message, r.locate) }

func (r *Result) locate(c apierr.Cause) string {
	o := r.sources[c.Kind+" "+c.Name]
	if o == nil {
		return ""
	}
	if annotations, isClaim := r.claimAnnotations[c.Name]; isClaim && c.Kind == "volume" && annotationOf(c.Field) != "" {
		return annotations.message(annotationOf(c.Field) + ": " + c.Message)
	}
	f := o.at("")
	for _, name := range problem.Segments(c.Field) {
		next := cmp.Or(o.origins[name], f.at(cmp.Or(fieldKeys()[name], strings.ToLower(name))))
		if next.line() > 0 {
			f = next
		}
	}
	return f.message(withRemedy(c, f))
}

// message formats a problem with the line of the field, or else that of its object.
func (f field) message(text string) string {
	shown := *f.object
	if line := f.line(); line > 0 {
		shown.location = fmt.Sprintf("%s:%d", shown.file.Name, line)
	}
	return shown.message(f.path, text)
}

// withRemedy returns the message of a cause with advice in the terms of Kubernetes.
func withRemedy(c apierr.Cause, f field) string {
	switch {
	case c.Field == "External":
		return fmt.Sprintf(`mounts a PersistentVolumeClaim that is not in these files: create it with "shoal volume create %s", or add it`, c.Name)
	case c.Field == "Access":
		return c.Message + "; in a manifest, use ReadWriteOnce, or set storageClassName to a shared or nfs class"
	case strings.HasPrefix(c.Field, "EndpointSpec.Ports") && f.object.kind == "Service":
		return c.Message + "; set another nodePort on the Service"
	}
	return c.Message
}

// recordOrigins notes the fields of the service that come from the main container or the pod.
func (p *podBuilder) recordOrigins(main field) {
	pod := p.podSpec
	maps.Copy(p.origins, map[string]field{
		"ContainerSpec": main, "Run": main, "Resources": main.at("resources"), "Ports": main.at("ports"),
		"Hostname": pod.at("hostname"), "Domainname": pod.at("subdomain"), "Hosts": pod.at("hostAliases"), "DNSConfig": pod.at("dnsConfig"),
		"Sysctls": pod.at("securityContext.sysctls"), "StopGracePeriod": pod.at("terminationGracePeriodSeconds"), "Volumes": pod.at("volumes"),
		"Placement": pod.at("nodeSelector"), "NodeAffinity": pod.at("affinity"), "Affinity": pod.at("affinity"), "Tolerations": pod.at("tolerations"),
		"Identity": p.at("metadata.name"),
	})
}

// fieldKeys lists the keys that differ from a field's name in lower case.
func fieldKeys() map[string]string {
	return map[string]string{
		"Name": "metadata.name", "Labels": "metadata", "Replicas": "spec.replicas", "Job": "spec",
		"Dir": "workingDir", "Mounts": "volumeMounts", "StopSignal": "lifecycle.stopSignal", "NonRoot": "securityContext",
		"CapabilityAdd": "securityContext.capabilities.add", "CapabilityDrop": "securityContext.capabilities.drop",
		"Startup": "startupProbe", "Readiness": "readinessProbe", "Liveness": "livenessProbe", "Reservations": "requests",
		"Access": "spec.accessModes", "Class": "spec.storageClassName", "Size": "spec.resources",
	}
}

// line returns the line of a field in its file, or 0 if it is not written in the object's document.
func (f field) line() (line int) {
	document := &f.object.syntax
	if document.Kind == 0 {
		_ = yaml.Unmarshal([]byte(f.object.file.Text), document) // without content, there is no line
	}
	if f.path == "" || len(document.Content) == 0 {
		return 0
	}
	parent := document.Content[0]
segments:
	for _, name := range problem.Segments(f.path) {
		for i, child := range parent.Content {
			switch {
			case parent.Kind == yaml.SequenceNode && name == fmt.Sprintf("[%d]", i):
				parent, line = child, child.Line
				continue segments
			case parent.Kind == yaml.MappingNode && i%2 == 0 && child.Value == name:
				parent, line = parent.Content[i+1], child.Line
				continue segments
			}
		}
		return 0
	}
	return f.object.linesBefore + line
}
