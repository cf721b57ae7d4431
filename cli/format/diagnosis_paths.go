package format

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"shoal/api"
	"shoal/internal/text/natural"
)

// maxPairs is how many pairs of nodes, or nodes that cause them, a line of findings names.
const maxPairs = 8

// nodePair has its names in order.
type nodePair [2]string

// pairsOf returns nil unless all findings are about the path to another node.
func pairsOf(findings []api.NodeFinding) (pairs []nodePair) {
	seen := map[nodePair]bool{}
	for _, f := range findings {
		peer, isPath := strings.CutPrefix(f.Check, "to ")
		if !isPath {
			return nil
		}
		pair := nodePair{f.Node, peer}
		slices.SortFunc(pair[:], natural.Compare)
		if !seen[pair] {
			seen[pair] = true
			pairs = append(pairs, pair)
		}
	}
	return pairs
}

// describePairs names the nodes that the pairs have in common, because a closed port breaks all paths of its node.
func describePairs(f api.NodeFinding, pairs []nodePair) api.NodeFinding {
	f.Node = shorten(commonNodes(pairs), maxPairs)
	if len(pairs) == 1 {
		f.Node = strings.Join(pairs[0][:], ",")
	}
	f.Check = "paths"
	if len(pairs) > maxPairs {
		f.Detail += fmt.Sprintf(", between %d pairs of nodes", len(pairs))
		return f
	}
	var names []string
	for _, pair := range pairs {
		names = append(names, pair[0]+" and "+pair[1])
	}
	f.Detail += ", between " + strings.Join(names, ", ")
	return f
}

// commonNodes returns a short list of nodes that has one end of each pair.
func commonNodes(pairs []nodePair) (nodes []string) {
	for pairs = slices.Clone(pairs); len(pairs) > 0; {
		counts := map[string]int{}
		for _, pair := range pairs {
			counts[pair[0]]++
			counts[pair[1]]++
		}
		node := byFrequency(counts)[0]
		nodes = append(nodes, node)
		pairs = slices.DeleteFunc(pairs, func(pair nodePair) bool { return slices.Contains(pair[:], node) })
	}
	return nodes
}

func byFrequency(counts map[string]int) []string {
	return slices.SortedFunc(maps.Keys(counts), func(a, b string) int { return cmp.Or(counts[b]-counts[a], natural.Compare(a, b)) })
}
