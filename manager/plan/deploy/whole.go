package deploy

import (
	"shoal/api/quotaspec"
	"shoal/api/stackspec"
	"shoal/manager/plan/control"
	"shoal/manager/plan/query"
	"shoal/raftstore/state"
)

// planWhole takes the steps that a partial plan, such as that of a hook, leaves out. They need the complete draft.
func (p *StackPlan) planWhole() error {
	p.compareQuota()
	if p.comparesOnly {
		return nil
	}
	p.compareCloneSettings()
	p.refuseValuesOfSource()
	if !p.isRollback() {
		for _, wanted := range p.spec.Services {
			p.faults.Add("service", wanted.Name, control.CheckPredecessors(p.view(), p.view().ServiceByName(wanted.Name)))
		}
	}
	if err := p.faults.Err(); err != nil {
		return err
	}
	return p.start()
}

func (p *StackPlan) compareQuota() {
	switch old := currentRevision(p.base, p.stack).Spec.Quota; {
	case old == p.spec.Quota:
	case old == quotaspec.Amounts{}:
		p.act(state.KindQuota, p.stack, stackspec.Create)
	case p.spec.Quota == quotaspec.Amounts{}:
		p.act(state.KindQuota, p.stack, stackspec.Remove)
	default:
		p.act(state.KindQuota, p.stack, stackspec.Update)
	}
}

// start starts a stopped stack, because a deploy ends when its services run.
func (p *StackPlan) start() error {
	if !p.view().StackStopped(p.stack) {
		return nil
	}
	for i, action := range p.Out.Actions {
		isKeptService := action.Kind == string(state.KindService) && action.Action == stackspec.Keep
		if isKeptService && !query.IsJob(p.view().ServiceByName(action.Name).Spec.Mode) {
			p.Out.Actions[i].Action = stackspec.Update
		}
	}
	p.Out.Changed = true
	p.Out.Warnings = append(p.Out.Warnings, "stack "+p.stack+" is stopped, and this starts it")
	changes, err := control.PlanStackStart(p.view(), p.stack, p.now)
	if err != nil {
		return err
	}
	return p.put(changes...)
}
