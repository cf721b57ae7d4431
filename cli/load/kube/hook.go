package kube

import (
	"slices"
	"strconv"
	"strings"

	"shoal/api/appspec"
	"shoal/internal/text/yamlalias"
)

const (
	hookAnnotation   = "helm.sh/hook"
	weightAnnotation = "helm.sh/hook-weight"
)

func hookEvents(o *object) (events []appspec.Event) {
	for name := range strings.SplitSeq(o.meta.Annotations[hookAnnotation], ",") {
		if name = strings.ToLower(strings.TrimSpace(name)); name == "test-success" { // Helm 2's name
			name = string(appspec.OnTest)
		}
		if name != "" {
			events = appendNew(events, appspec.Event(name))
		}
	}
	return events
}

func isTest(o *object) bool {
	events := hookEvents(o)
	return len(events) > 0 && !slices.ContainsFunc(events, func(e appspec.Event) bool { return e != appspec.OnTest && e != "test-failure" })
}

// readHook makes a workload a hook if its annotations say so. For other kinds of objects, see retain.
func (t *translator) readHook(w *workload) {
	events, f := hookEvents(w.object), w.at("metadata.annotations."+hookAnnotation)
	switch {
	case len(events) == 0:
		return
	case !t.Chart && isTest(w.object):
		w.test = true
		f.refuse("only 'shoal app test' runs tests")
		return
	case !t.Chart:
		f.warn("no effect outside a chart: the workload starts with the others")
		return
	case w.kind != "Job" && w.kind != "Pod":
		f.refuse("only a Job or a Pod can be a hook")
	}
	for _, event := range events {
		oneOf(f, event, appspec.Events()...)
	}
	weight, _ := strconv.Atoi(strings.TrimSpace(w.meta.Annotations[weightAnnotation])) // as in Helm, an invalid weight is 0
	w.hook = &appspec.Hook{Events: events, Weight: weight}
}

// WithoutHooks returns a text without the documents that are hooks for one of the events.
func WithoutHooks(text string, events ...appspec.Event) string {
	var kept []string
	for _, document := range documents(text) {
		if !slices.ContainsFunc(decode(File{Text: document}, new(yamlalias.Budget)), func(o *object) bool { return o.isHookFor(events...) }) {
			kept = append(kept, document)
		}
	}
	return strings.Join(kept, "---")
}

func (o *object) isHookFor(events ...appspec.Event) bool {
	return slices.ContainsFunc(hookEvents(o), func(e appspec.Event) bool { return slices.Contains(events, e) })
}

// markHookCopies finds the hooks that stand in for an ordinary object, which Helm creates only after the pre- hooks.
func markHookCopies(objects []*object) {
	ordinary := map[string]bool{}
	for _, o := range objects {
		if len(hookEvents(o)) == 0 && !o.isWorkload() {
			ordinary[o.key()] = true
		}
	}
	for _, o := range objects {
		o.hookCopy = len(hookEvents(o)) > 0 && ordinary[o.key()]
	}
}

// key identifies an object within a stack.
func (o *object) key() string {
	if o.hookCopy {
		return o.kind + "/" + o.meta.Name + "/" + o.meta.Annotations[hookAnnotation]
	}
	return o.kind + "/" + o.meta.Name
}
