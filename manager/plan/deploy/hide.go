package deploy

import (
	"maps"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/swarm"

	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/core/specdiff"
	"shoal/manager/plan/query"
)

// changedMark follows a hidden word that would otherwise look as it did before.
const changedMark = " (changed)"

// hideVariables removes the values of the stack's variables from the containers of a preview, which pipelines log.
func (p *StackPlan) hideVariables() {
	var lookup appspec.Lookup
	for _, v := range slices.Concat(query.Deref(Inputs(p.base, p.stack)).Variables, query.Deref(p.inputs).Variables) {
		lookup.Sensitive = append(lookup.Sensitive, v.Value)
	}
	if len(lookup.Sensitive) == 0 {
		return
	}
	mask := specdiff.NewReleaseMasker(lookup)
	for _, a := range p.Out.Actions {
		before := containersIfAny(a.Old)
		after := containersIfAny(a.New)
		if a.New != nil {
			a.New.Labels = hideLabels(mask, a.New.Labels, query.Deref(a.Old).Labels)
		}
		if a.Old != nil {
			a.Old.Labels = hideLabels(mask, a.Old.Labels, nil)
		}
		for name, c := range after {
			hideInContainer(mask, c, query.Deref(before[name]))
		}
		for _, c := range before {
			hideInContainer(mask, c, swarm.ContainerSpec{})
		}
	}
}

func containersIfAny(s *stackspec.Service) map[string]*swarm.ContainerSpec {
	if s == nil {
		return nil
	}
	return ownContainers(s)
}

func hideInContainer(mask specdiff.Masker, c *swarm.ContainerSpec, old swarm.ContainerSpec) {
	hideValue := func(pair string) string {
		if name, value, hasValue := strings.Cut(pair, "="); hasValue {
			return name + "=" + mask.Text(value)
		}
		return pair
	}
	c.Env = hideWords(hideValue, c.Env, old.Env)
	c.Labels = hideLabels(mask, c.Labels, old.Labels)
	c.Command = hideWords(mask.Text, c.Command, old.Command)
	c.Args = hideWords(mask.Text, c.Args, old.Args)
	if c.Healthcheck != nil {
		c.Healthcheck = new(*c.Healthcheck)
		c.Healthcheck.Test = hideWords(mask.Text, c.Healthcheck.Test, query.Deref(old.Healthcheck).Test)
	}
}

// hideLabels leaves those that name the stack and the image.
func hideLabels(mask specdiff.Masker, labels, old map[string]string) map[string]string {
	shown := maps.Clone(labels)
	for key, value := range labels {
		if key != stackspec.Label && key != stackspec.ImageLabel {
			shown[key] = hideWords(mask.Text, []string{value}, []string{old[key]})[0]
		}
	}
	return shown
}

func hideWords(hide func(string) string, words, old []string) (shown []string) {
	looksOld := map[string]bool{}
	for _, word := range old {
		looksOld[hide(word)] = true
	}
	for _, word := range words {
		hidden := hide(word)
		if looksOld[hidden] && !slices.Contains(old, word) {
			hidden += changedMark
		}
		shown = append(shown, hidden)
	}
	return shown
}
