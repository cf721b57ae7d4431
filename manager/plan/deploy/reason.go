package deploy

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	"shoal/api/stackspec"
	"shoal/core/specdiff"
	"shoal/manager/plan/query"
)

// restartReason says why a service in the draft gets new tasks, or returns "" if it does not.
func (p *StackPlan) restartReason(n *next) string {
	if n.action != stackspec.Recreate || n.skipped || p.base.JobPolicy(&n.to.Service).Scheduled() {
		return ""
	}
	if n.cause != "" {
		return n.cause
	}
	changes := taskChanges(*told(p.base, n.wanted.Name), *told(p.view(), n.wanted.Name))
	return cmp.Or(strings.Join(query.Bounded(changes), ", "), "changed container settings")
}

// taskChanges names the differences that replace tasks. It includes no value, because any may be a secret.
func taskChanges(from, to stackspec.Service) []string {
	changed := map[string]bool{}
	for _, line := range specdiff.Lines(taskSettings(from), taskSettings(to)) {
		switch field := fieldOf(line.Path); {
		case field == "Image", field == "ImageID":
		case line.Path == "TaskTemplate.ContainerSpec.Env":
			name, _, _ := strings.Cut(line.Value, "=")
			changed["variable "+name] = true
		default:
			changed[settingName(field)] = true
		}
	}
	changes := slices.Sorted(maps.Keys(changed))
	if len(changes) > 0 {
		changes[0] = "changed " + changes[0]
	}
	if image := imageChange(from, to); image != "" {
		changes = slices.Insert(changes, 0, image)
	}
	return changes
}

// taskSettings returns a service without what can change in place.
func taskSettings(s stackspec.Service) (out stackspec.Service) {
	out.TaskTemplate = s.TaskTemplate
	out.TaskTemplate.Placement = nil
	out.EndpointSpec = s.EndpointSpec
	out.Run = s.Run
	return out
}

func imageChange(from, to stackspec.Service) string {
	before := query.Deref(from.TaskTemplate.ContainerSpec).Image
	after := query.Deref(to.TaskTemplate.ContainerSpec).Image
	builtID := query.Deref(to.Run).ImageID
	isSameBuild := builtID == query.Deref(from.Run).ImageID
	name := specdiff.Image(after)
	switch {
	case before == after && isSameBuild:
		return ""
	case builtID != "" && !isSameBuild:
		return "another build"
	case specdiff.Image(before) == name:
		return "another digest of image " + name
	}
	return "image " + name
}

// fieldOf returns the first name in a path that is not merely a container of settings.
func fieldOf(path string) string {
	for _, prefix := range []string{"TaskTemplate.", "ContainerSpec.", "EndpointSpec.", "Run."} {
		path = strings.TrimPrefix(path, prefix)
	}
	path, _, _ = strings.Cut(path, ".")
	path, _, _ = strings.Cut(path, "[")
	return path
}

// settingName spells a field as compose files do.
func settingName(field string) string {
	switch field {
	case "Args":
		return "command"
	case "Command":
		return "entrypoint"
	case "Dir":
		return "working_dir"
	case "Env":
		return "environment"
	case "Hosts":
		return "extra_hosts"
	case "LogDriver":
		return "logging"
	case "Mode":
		return "endpoint_mode"
	case "Mounts", "Binds":
		return "volumes"
	}
	return strings.ToLower(wordBoundary.ReplaceAllString(field, "${1}_$2"))
}

var wordBoundary = regexp.MustCompile(`([a-z])([A-Z])`)
