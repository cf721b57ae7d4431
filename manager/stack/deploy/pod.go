package deploy

import (
	"slices"

	"shoal/api/assignment"
	"shoal/api/runspec"
	"shoal/api/stackspec"
	"shoal/manager/query"
)

// gatePods leaves out the lifecycle of pods while a node cannot honor it. Manifests ask for it
// implicitly, so it must not keep tasks off an older node, which may have their volumes.
func (p *StackPlan) gatePods() {
	if p.everyNodeHas(assignment.RunCapabilities(&runspec.Spec{Pod: true})[0]) {
		return
	}
	p.spec.Services = slices.Clone(p.spec.Services)
	for i, s := range p.spec.Services {
		if old := p.base.ServiceByName(s.Name); old != nil && query.Deref(p.base.RunOf(old)).Pod {
			continue // an older node that joins later replaces no task
		}
		plain, warnings := stackspec.PlainPod(s)
		p.spec.Services[i], p.Out.Warnings = plain, append(p.Out.Warnings, warnings...)
	}
}
