package control

import (
	"shoal/internal/apierr"
	"shoal/manager/query"
)

// levelNamedResources is the feature level below which a leader may ignore reservations by name.
const levelNamedResources = 3

func (a *admission) checkNamedResources() error {
	c := a.view.Cluster()
	if c == nil || c.CurrentLevel() >= levelNamedResources {
		return nil
	}
	for _, r := range query.Deref(query.Deref(a.Spec.TaskTemplate.Resources).Reservations).GenericResources {
		if r.NamedResourceSpec != nil {
			return apierr.RPCInvalid("Resources.Reservations.GenericResources: a name requires feature level %d: finish the upgrade, or reserve a count",
				levelNamedResources)
		}
	}
	return nil
}
