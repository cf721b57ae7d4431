package deploy

import (
	"slices"

	"shoal/api/appspec"
	"shoal/core/sensitive"
	"shoal/core/specdiff"
	"shoal/manager/plan/query"
)

// hideVariables hides the values that contain one of the stack's variables in a preview, which pipelines log.
func (p *StackPlan) hideVariables() {
	var lookup appspec.Lookup
	for _, v := range slices.Concat(query.Deref(Inputs(p.base, p.stack)).Variables, query.Deref(p.inputs).Variables) {
		lookup.Sensitive = append(lookup.Sensitive, v.Value)
	}
	if len(lookup.Sensitive) == 0 {
		return
	}
	variables := specdiff.NewReleaseMasker(lookup)
	ifVariable := func(mask sensitive.Mask) sensitive.Mask {
		return func(field, value string) string {
			hidden := mask(field, value) // it must get every value
			if variables.Text(value) == value {
				return value
			}
			return hidden
		}
	}
	for i := range p.Out.Actions {
		a := &p.Out.Actions[i]
		a.New = sensitive.Apply(a.New, ifVariable(sensitive.ComparedWith(a.Old, sensitive.Changed)))
		a.Old = sensitive.Apply(a.Old, ifVariable(sensitive.All))
	}
}
