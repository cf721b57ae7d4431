package release

import (
	"slices"

	"shoal/api/appspec"
	"shoal/api/stackspec"
	"shoal/raftstore/state"
)

// previewHooks returns an action of kind "hook" for each hook that differs from those of
// the applied revision. Clients cannot compare them, because stored hooks are canonical.
func (p *Planner) previewHooks(hooks []appspec.Hook) []stackspec.Action {
	var applied []appspec.Hook
	if p.release.Applied != 0 {
		applied = p.content(p.release.Applied).Hooks
	}
	return hookActions(applied, hooks)
}

func hookActions(from, to []appspec.Hook) (actions []stackspec.Action) {
	find := func(hooks []appspec.Hook, name string) int {
		return slices.IndexFunc(hooks, func(h appspec.Hook) bool { return h.Service.Name == name })
	}
	for _, h := range to {
		h.Service.RegistryAuth = ""
		action := stackspec.Action{Kind: "hook", Name: h.Service.Name, Action: stackspec.Create, New: &h.Service}
		if i := find(from, h.Service.Name); i >= 0 {
			old := from[i]
			if old.Service.RegistryAuth = ""; state.SameJSON(old, h) {
				continue
			}
			action.Action, action.Old = stackspec.Update, &old.Service
		}
		actions = append(actions, action)
	}
	for _, h := range from {
		if find(to, h.Service.Name) < 0 {
			actions = append(actions, stackspec.Action{Kind: "hook", Name: h.Service.Name, Action: stackspec.Remove})
		}
	}
	return actions
}
