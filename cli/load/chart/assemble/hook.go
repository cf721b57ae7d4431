package assemble

import (
	"slices"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/swarm"
	"go.yaml.in/yaml/v4"

	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/cli/load/chart/yamlnode"
)

const (
	hookKey        = "x-hook"
	helmHook       = "helm.sh/hook"
	helmHookWeight = "helm.sh/hook-weight"
)

// prepareHooks finds the hooks, by service key, and turns their services into jobs.
func (a *assembler) prepareHooks(all []*service) map[string]appspec.Hook {
	hooks := map[string]appspec.Hook{}
	for _, s := range all {
		events, weight, d := a.hookOptions(s)
		if events == nil {
			continue
		}
		hook := appspec.Hook{Events: a.events(d, events)}
		if weight != nil {
			var err error
			if hook.Weight, err = strconv.Atoi(yamlnode.Text(weight)); err != nil {
				a.failAt(d, weight, "the weight of a hook must be an integer")
			}
		}
		hooks[s.key] = hook
		switch mode, d := s.find("deploy", "mode"); {
		case mode == nil:
			yamlnode.Set(yamlnode.Child(d.value, "deploy"), "mode", yamlnode.String("replicated-job", events.Line))
		case !strings.HasSuffix(mode.Value, "-job"):
			a.failAt(d, mode, "a hook is a job: remove deploy.mode, or set it to replicated-job or global-job")
		}
	}
	return hooks
}

// hookOptions returns the nodes that declare a hook. events is nil for other services.
func (a *assembler) hookOptions(s *service) (events, weight *yaml.Node, d definition) {
	a.checkHookSpelling(s)
	labeled, labeledIn := s.label(helmHook)
	weight, _ = s.label(helmHookWeight)
	events, d = s.find(hookKey)
	switch {
	case events == nil:
		return labeled, weight, labeledIn
	case labeled != nil:
		a.failAt(d, events, "%s conflicts with %s: remove one", hookKey, helmHook)
	}
	if !yamlnode.IsMapping(events) {
		return events, weight, d
	}
	options := events
	for key, value := range yamlnode.Pairs(options) {
		switch key.Value {
		case "events":
			events = value
		case "weight":
			weight = value
		default:
			a.failAt(d, key, "%s.%s: unknown key: use events and weight", hookKey, key.Value)
		}
	}
	return events, weight, d
}

// checkHookSpelling refuses what would deploy a hook as a service that restarts forever.
func (a *assembler) checkHookSpelling(s *service) {
	for _, path := range [][]string{{"x-hooks"}, {"deploy", hookKey}} {
		if n, d := s.find(path...); n != nil {
			a.failAt(d, n, "%s has no effect: set %s on the service", strings.Join(path, "."), hookKey)
		}
	}
}

// label returns the value of a label or annotation, in the mapping or the list syntax.
func (s *service) label(name string) (*yaml.Node, definition) {
	for _, d := range s.parts {
		for _, path := range [][]string{{"annotations"}, {"labels"}, {"deploy", "labels"}} {
			labels := yamlnode.Get(d.value, path...)
			if n := yamlnode.Get(labels, name); n != nil {
				return n, d
			}
			for _, item := range yamlnode.Items(labels) {
				if value, ok := strings.CutPrefix(item.Value, name+"="); ok {
					return yamlnode.String(value, item.Line), d
				}
			}
		}
	}
	return nil, s.last
}

func (a *assembler) events(d definition, n *yaml.Node) []appspec.Event {
	var known []string
	for _, event := range appspec.Events() {
		known = append(known, string(event))
	}
	if len(yamlnode.Items(n)) == 0 {
		a.failAt(d, n, "a hook needs events: use %s", strings.Join(known, ", "))
	}
	var events []appspec.Event
	for _, item := range yamlnode.Items(n) {
		for name := range strings.SplitSeq(item.Value, ",") {
			if name = strings.ToLower(strings.TrimSpace(name)); name == "test-success" { // Helm 2's name
				name = string(appspec.OnTest)
			}
			if !slices.Contains(known, name) {
				a.failAt(d, item, "unknown hook event %q: use %s", name, strings.Join(known, ", "))
			}
			if !slices.Contains(events, appspec.Event(name)) {
				events = append(events, appspec.Event(name))
			}
		}
	}
	return events
}

// extractHooks moves the hooks out of the stack.
func (a *assembler) extractHooks(all []*service, hooks map[string]appspec.Hook) {
	isHook := func(name string) bool {
		_, ok := hooks[strings.TrimPrefix(name, a.release+"_")]
		return ok
	}
	for _, s := range all {
		spec := a.spec(s)
		if spec == nil {
			continue
		}
		for _, dependency := range spec.DependsOn {
			if _, d := s.find("depends_on"); isHook(dependency.Service) {
				a.failAt(d, d.key, "cannot depend on the hook %s: remove the dependency, and order hooks by event and weight",
					strings.TrimPrefix(dependency.Service, a.release+"_"))
			}
		}
		if hook, ok := hooks[s.key]; ok {
			a.finishHook(s, spec)
			hook.Service = *spec
			a.result.Hooks = append(a.result.Hooks, hook)
		}
	}
	slices.SortFunc(a.result.Hooks, func(a, b appspec.Hook) int { return strings.Compare(a.Service.Name, b.Service.Name) })
	a.result.Spec.Services = slices.DeleteFunc(a.result.Spec.Services, func(s stackspec.Service) bool { return isHook(s.Name) })
}

func (a *assembler) finishHook(s *service, spec *stackspec.Service) {
	if spec.Job != nil && spec.Job.Scheduled() {
		a.failAt(s.last, s.last.key, "a hook cannot have a schedule: remove x-schedule or %s", hookKey)
	}
	if policy, _ := s.label(appspec.OutputLogPolicyLabel); policy != nil {
		spec.Labels[appspec.OutputLogPolicyLabel] = yamlnode.Text(policy) // the managers read only the service's labels
	}
	switch policy := spec.TaskTemplate.RestartPolicy; {
	case policy == nil && (spec.Job == nil || spec.Job.Retries == nil):
		spec.TaskTemplate.RestartPolicy = &swarm.RestartPolicy{Condition: swarm.RestartPolicyConditionNone}
	case policy != nil && policy.Condition == swarm.RestartPolicyConditionAny:
		a.failAt(s.last, s.last.key, "a hook cannot always restart: remove the restart policy, and set x-job.retries to retry it")
	}
}
