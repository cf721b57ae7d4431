package format

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"shoal/api"
)

// maxNamed is how many nodes or checks a line of findings names.
const maxNamed = 3

// writeDiagnosisSummary prints the worst value of each measurement.
func writeDiagnosisSummary(out io.Writer, d api.Diagnosis) {
	reached := slices.DeleteFunc(slices.Clone(d.Nodes), func(n api.NodeHealth) bool { return !n.Reached })
	fmt.Fprintf(out, "Checked %d of %d nodes, and %d paths between them.\n", len(reached), len(d.Nodes), len(d.Pairs))
	if len(d.Pairs) < len(reached)*(len(reached)-1) {
		fmt.Fprintln(out, "On the other paths, only container traffic was checked.")
	}
	if len(reached) > 0 {
		worst := slices.MaxFunc(reached, func(a, b api.NodeHealth) int { return cmp.Compare(a.Offset.Abs(), b.Offset.Abs()) })
		fmt.Fprintf(out, "  Largest clock offset: %+dms on %s\n", worst.Offset.Milliseconds(), worst.Name)
	}
	measured := slices.DeleteFunc(slices.Clone(d.Pairs), func(p api.Pair) bool { return p.MeshRTT == 0 })
	if len(measured) > 0 {
		slowest := slices.MaxFunc(measured, func(a, b api.Pair) int { return cmp.Compare(a.MeshRTT, b.MeshRTT) })
		smallest := slices.MinFunc(measured, func(a, b api.Pair) int { return cmp.Compare(a.MeshMTU, b.MeshMTU) })
		fmt.Fprintf(out, "  Longest round trip:   %s from %s to %s\n", took(slowest.MeshRTT), slowest.From, slowest.To)
		fmt.Fprintf(out, "  Smallest mesh MTU:    %d from %s to %s\n", smallest.MeshMTU, smallest.From, smallest.To)
	}
	fmt.Fprintln(out, "For each node and path, run: shoal doctor --format json")
}

// groupFindings merges identical findings of several nodes, and many findings that have the same remedy.
// It returns each remedy once.
func groupFindings(d api.Diagnosis) (grouped []api.NodeFinding, remedies []string) {
	cause := func(f api.NodeFinding) api.Finding {
		if f.Remedy == "" {
			return f.Finding
		}
		return api.Finding{Level: f.Level, Remedy: f.Remedy}
	}
	for _, sameCause := range groupBy(d.Findings, cause) {
		lines := groupBy(sameCause, func(f api.NodeFinding) api.Finding { return f.Finding })
		if len(lines) > maxNamed {
			lines = [][]api.NodeFinding{sameCause}
		}
		for _, line := range lines {
			grouped = append(grouped, mergeFindings(line))
		}
		if f := mergeFindings(sameCause); f.Remedy != "" {
			remedies = append(remedies, fmt.Sprintf("%s, %s: %s", f.Node, f.Check, f.Remedy))
		}
	}
	return grouped, remedies
}

// groupBy keeps the order in which the keys first appear.
func groupBy(findings []api.NodeFinding, key func(api.NodeFinding) api.Finding) (groups [][]api.NodeFinding) {
	indexes := map[api.Finding]int{}
	for _, f := range findings {
		i, isKnown := indexes[key(f)]
		if !isKnown {
			i = len(groups)
			indexes[key(f)] = i
			groups = append(groups, nil)
		}
		groups[i] = append(groups[i], f)
	}
	return groups
}

// mergeFindings puts the nodes and checks that occur most often first, because they point to the cause.
func mergeFindings(findings []api.NodeFinding) api.NodeFinding {
	nodes := map[string]int{}
	checks := map[string]int{}
	details := map[string]bool{}
	for _, f := range findings {
		nodes[f.Node]++
		checks[f.Check]++
		details[f.Detail] = true
	}
	merged := findings[0]
	if len(details) > 1 {
		merged.Detail = fmt.Sprintf("for example on %s: %s", merged.Node, merged.Detail)
	}
	if pairs := pairsOf(findings); len(pairs) > 0 && len(checks) > 1 {
		return describePairs(merged, pairs)
	}
	merged.Node = shorten(byFrequency(nodes), maxNamed)
	merged.Check = shorten(byFrequency(checks), maxNamed)
	return merged
}

func shorten(names []string, limit int) string {
	text := strings.Join(names[:min(len(names), limit)], ",")
	if len(names) > limit {
		text += fmt.Sprintf(" and %d more", len(names)-limit)
	}
	return text
}
