package plan

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"shoal/api/schedspec"
	"shoal/internal/text/constraint"
)

// Takeover is what a new node takes over from lost ones.
type Takeover struct {
	NodeID string
	// Hostnames are those of the lost nodes.
	Hostnames []string
	// Labels are added to the node's own. They include constraint.ReplacesLabel.
	Labels map[string]string
	Taints []schedspec.Taint
	// Dropped describes the labels that conflict with others, and the taints that would keep other nodes' tasks away.
	Dropped []string
}

// Replace assigns each lost node to a new one: to that with its hostname, or else to the first with the fewest.
// It omits the new nodes that get none.
func Replace(lost, added []Member) (takeovers []Takeover) {
	if len(added) == 0 {
		return nil
	}
	assigned := make([][]Member, len(added))
	var others []Member
	for _, old := range slices.SortedFunc(slices.Values(lost), byHostname) {
		i := slices.IndexFunc(added, func(m Member) bool { return strings.EqualFold(m.Hostname, old.Hostname) })
		if i < 0 {
			others = append(others, old)
		} else {
			assigned[i] = append(assigned[i], old)
		}
	}
	for _, old := range others {
		fewest := len(slices.MinFunc(assigned, func(a, b []Member) int { return cmp.Compare(len(a), len(b)) }))
		i := slices.IndexFunc(assigned, func(nodes []Member) bool { return len(nodes) == fewest })
		assigned[i] = append(assigned[i], old)
	}
	for i, nodes := range assigned {
		if len(nodes) > 0 {
			takeovers = append(takeovers, takeoverOf(added[i].ID, nodes))
		}
	}
	return takeovers
}

func byHostname(a, b Member) int {
	return cmp.Or(cmp.Compare(a.Hostname, b.Hostname), cmp.Compare(a.ID, b.ID))
}

func takeoverOf(nodeID string, lost []Member) Takeover {
	r := Takeover{NodeID: nodeID, Labels: map[string]string{}}
	var earlier []string
	for _, old := range lost {
		r.Hostnames = appendNew(r.Hostnames, old.Hostname)
		r.addLabels(old)
		if names := old.Labels[constraint.ReplacesLabel]; names != "" {
			earlier = append(earlier, strings.Split(names, ",")...)
		}
		if len(lost) == 1 {
			r.Taints = old.Taints
		} else if len(old.Taints) > 0 {
			r.Dropped = append(r.Dropped, "the taints of "+old.Hostname)
		}
	}
	r.Labels[constraint.ReplacesLabel] = strings.Join(appendNew(slices.Clone(r.Hostnames), earlier...), ",")
	return r
}

func (r *Takeover) addLabels(old Member) {
	for _, key := range slices.Sorted(maps.Keys(old.Labels)) {
		value := old.Labels[key]
		taken, isTaken := r.Labels[key]
		switch {
		case key == DestinationLabel || key == FoundersLabel || key == constraint.ReplacesLabel:
		case !isTaken:
			r.Labels[key] = value
		case taken != value:
			r.Dropped = append(r.Dropped, fmt.Sprintf("the label %s=%s of %s", key, value, old.Hostname))
		}
	}
}

// IsReplaced reports whether one of the members has taken the place of a lost node.
func IsReplaced(lost Member, members []Member) bool {
	return slices.ContainsFunc(members, func(m Member) bool {
		return constraint.Facts{NodeLabels: m.Labels}.Replaces(lost.Hostname)
	})
}
