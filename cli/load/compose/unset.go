package compose

import (
	"fmt"
	"slices"
	"strings"
)

// refuseUnset makes problems of the variables that have neither a value nor a default, in what is deployed.
func (c *converter) refuseUnset() {
	var refused, explanations []finding
	for _, f := range c.report.unset {
		if slices.ContainsFunc(c.report.problems, func(p finding) bool { return p.path == f.path }) {
			explanations = append(explanations, f)
		} else if c.isDeployed(f) {
			refused = append(refused, f)
		}
	}
	c.report.problems = append(c.report.problems, refused...)
	c.report.unset = explanations
	for _, v := range c.incomplete() {
		c.report.problems = append(c.report.problems, finding{place: place{file: c.in.short(v.file)}, text: incompleteText(v.name)})
	}
}

func incompleteText(name string) string {
	return fmt.Sprintf("the value of %s uses a variable that is not set: define that earlier, give it a default as in ${NAME:-}, "+
		"or put the value in single quotes if its $ is text", name)
}

// isDeployed reports whether the value of a finding reaches the stack. That of an anchor has a finding where it is used.
func (c *converter) isDeployed(f finding) bool {
	parts := f.path.parts()
	src := c.origin.sources[f.place.order]
	if isWorkloadSection(parts[0]) && len(parts) > 1 {
		_, isDisabled := c.p.DisabledServices[parts[1]]
		return !isDisabled && !src.extended || c.origin.isExtended(src, at(parts[:2]...))
	}
	isOfOtherTool := strings.HasPrefix(parts[0], "x-") && !c.extensions.has(parts[0])
	return !src.extended && !isOfOtherTool && parts[0] != "name" && parts[0] != "version"
}

// isExtended reports whether any service extends one of a file.
func (o *origin) isExtended(src *source, workload path) bool {
	return slices.ContainsFunc(o.sources, func(other *source) bool {
		for _, b := range other.extends {
			isInFile := b.file == src.abs || b.file == "" && other == src
			if isInFile && b.workload == workload {
				return true
			}
		}
		return false
	})
}
