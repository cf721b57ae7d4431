package chart

import (
	"bytes"
	"context"
	"fmt"
	"path"
	"runtime/metrics"
	"slices"
	"text/template/parse"

	"helm.sh/helm/v4/pkg/chart/common"
	helmchart "helm.sh/helm/v4/pkg/chart/v2"
)

// Helm's engine buffers its output without a limit and cannot be interrupted, so each
// iteration of a loop calls a function that can fail.
const (
	checkFunc       = "shoalCheckLimits"
	maxRenderMemory = 512 << 20
)

func limitCheck(ctx context.Context) func() (string, error) {
	heap := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	metrics.Read(heap)
	limit := heap[0].Value.Uint64() + maxRenderMemory
	return func() (string, error) {
		metrics.Read(heap)
		if heap[0].Value.Uint64() > limit {
			return "", fmt.Errorf("the templates use more than %d MiB of memory, and may render at most %d MiB: put large files in an image",
				maxRenderMemory>>20, maxRenderedBytes>>20)
		}
		return "", ctx.Err()
	}
}

// instrument adds the check to the templates of a chart and its subcharts, and records their names.
func (r *renderer) instrument(c *helmchart.Chart) {
	c.Templates = slices.Clone(c.Templates)
	r.names = append(r.names, path.Join(c.ChartFullPath(), chartFile), path.Join(c.ChartFullPath(), schemaFile))
	for i, t := range c.Templates {
		r.names = append(r.names, path.Join(c.ChartFullPath(), t.Name))
		c.Templates[i] = &common.File{Name: t.Name, Data: withChecks(t.Data)}
	}
	for _, sub := range c.Dependencies() {
		r.instrument(sub)
	}
}

func withChecks(text []byte) []byte {
	parser, trees := parse.New(""), map[string]*parse.Tree{}
	parser.Mode = parse.SkipFuncCheck
	if _, err := parser.Parse(string(text), "", "", trees); err != nil {
		return text // the engine reports the error
	}
	var starts []parse.Pos
	for _, tree := range trees {
		starts = append(starts, loopBodies(tree.Root)...)
	}
	slices.Sort(starts)
	var parts [][]byte
	var from parse.Pos
	for _, start := range starts {
		parts, from = append(parts, text[from:start]), start
	}
	// Any white space before a body has been trimmed, and must stay so.
	return bytes.Join(append(parts, text[from:]), []byte("{{- "+checkFunc+"}}"))
}

// loopBodies returns where the body of each range action starts.
func loopBodies(list *parse.ListNode) (starts []parse.Pos) {
	if list == nil {
		return nil
	}
	for _, node := range list.Nodes {
		var branch parse.BranchNode
		switch n := node.(type) {
		case *parse.RangeNode:
			branch, starts = n.BranchNode, append(starts, n.List.Pos)
		case *parse.IfNode:
			branch = n.BranchNode
		case *parse.WithNode:
			branch = n.BranchNode
		}
		starts = append(append(starts, loopBodies(branch.List)...), loopBodies(branch.ElseList)...)
	}
	return starts
}
