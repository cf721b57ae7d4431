package gitsync

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/cli/load/problem"
	"shoal/internal/docker/pin"
)

const provideVariable = "deploy the stack once from a checkout that has it, so that the stack stores it, or commit it in .env"

func (r review) checkVariable(v problem.VariableGap) error {
	if v.Key == "build" {
		return nil
	}
	switch changed := r.changedBy(v); {
	case changed == "":
		return nil
	case v.IsSet:
		return fmt.Errorf("%svariable %s has another value than %s runs with: name the right file with --env-file; %s", v.Place, v.Name, changed, r.ifIntended())
	default:
		return fmt.Errorf("%svariable %s is not set, so %s would lose the value that it runs with: %s; %s", v.Place, v.Name, changed, provideVariable, r.ifIntended())
	}
}

// changedBy returns an object in which a variable seems to have had another value, or "".
func (r review) changedBy(v problem.VariableGap) string {
	for _, s := range r.project.Spec.Services {
		mayExtend := v.Service == "" && r.isFirst
		if (v.Service == s.Name || mayExtend) && r.changesContainer(v, s) {
			return "service " + s.Name
		}
	}
	if v.IsSet || slices.Contains([]string{"environment", "env_file", "image", "command", "entrypoint", "volumes"}, v.Key) {
		return ""
	}
	for _, a := range r.plan.Actions {
		hasOtherContent := v.Service == "" && a.Kind+"s" == v.Key && a.Name == v.Entry && a.Action == stackspec.Recreate
		hasOtherSettings := a.Name == v.Service && a.Old != nil && a.New != nil && otherSettings(*a.Old) != otherSettings(*a.New)
		if hasOtherContent || hasOtherSettings {
			return a.Kind + " " + a.Name
		}
	}
	return ""
}

// otherSettings returns a service without what is compared separately, and what a move to Git usually changes.
func otherSettings(s stackspec.Service) string {
	c := *s.TaskTemplate.ContainerSpec
	c.Image = ""
	c.Env = nil
	c.Command = nil
	c.Args = nil
	c.Mounts = nil
	c.Secrets = nil
	c.Configs = nil
	s.TaskTemplate.ContainerSpec = &c
	s.TaskTemplate.ForceUpdate = 0
	s.TaskTemplate.Placement = &swarm.Placement{Constraints: cmp.Or(s.TaskTemplate.Placement, &swarm.Placement{}).Constraints}
	s.Run = &runspec.Spec{Ports: cmp.Or(s.Run, &runspec.Spec{}).Ports}
	s.Labels = maps.Clone(s.Labels)
	delete(s.Labels, stackspec.ImageLabel)
	encoded, _ := json.Marshal(s) //nolint:errchkjson // it was decoded from JSON
	return string(encoded)
}

func (r review) changesContainer(v problem.VariableGap, s stackspec.Service) bool {
	was := valueAt(r.predecessorOf(s), v)
	is := valueAt(s.TaskTemplate.ContainerSpec, v)
	isRestEdited := v.Text != "" && is != v.Text && strings.Contains(was, v.Text)
	switch {
	case was == "" || was == is:
		return false
	case !r.isFirst: // a commit may change a value or a default
		return !v.IsSet && (is == "" || !v.Optional) && !pin.SameImage(was, is)
	case v.Key == "image": // a committed tag is the usual change
		return !v.IsSet && !pin.SameImage(was, is)
	}
	return !isRestEdited
}

// valueAt returns the setting of a container in which a variable is used, or "" for any other.
func valueAt(c *swarm.ContainerSpec, v problem.VariableGap) string {
	switch v.Key {
	case "environment":
		return valueOf(c.Env, v.Entry)
	case "image":
		return c.Image
	case "command", "entrypoint":
		return strings.Join(slices.Concat(c.Command, c.Args), "\x00")
	}
	return ""
}

func valueOf(env []string, name string) string {
	for _, pair := range env {
		if value, found := strings.CutPrefix(pair, name+"="); found {
			return value
		}
	}
	return ""
}

// checkEnvironment finds values that came from a shell, an env file or an override file.
func (r review) checkEnvironment(s stackspec.Service) error {
	env := s.TaskTemplate.ContainerSpec.Env
	hadOtherFiles := r.isFirst && (r.ignoresOverride || slices.Contains(r.project.Gaps.ReadEnvFiles, s.Name))
	var lost []string
	for _, pair := range r.predecessorOf(s).Env {
		name, value, _ := strings.Cut(pair, "=")
		isFromSecret := s.Run != nil && slices.ContainsFunc(s.Run.Env, func(v runspec.EnvVar) bool { return v.Name == name })
		isFromFile := valueOf(env, name+"_FILE") != ""
		isChanged := value != "" && valueOf(env, name) != value && !isFromSecret && !isFromFile
		isDropped := r.isFirst && valueOf(env, name) == ""
		isFromShell := slices.Contains(env, name)
		if isChanged && (hadOtherFiles || isDropped || isFromShell) {
			lost = append(lost, name)
		}
	}
	if len(lost) == 0 {
		return nil
	}
	remedy := provideVariable
	if r.ignoresOverride {
		remedy = "if the override file has it, name both files with -c"
	}
	return fmt.Errorf("service %s would lose the value of %s: %s; %s", s.Name, strings.Join(lost, ", "), remedy, r.ifIntended())
}
