// Package yamlnode reads and edits YAML syntax trees, which keep their line numbers.
// Functions that read accept nil and nodes of the wrong kind, so that the compose
// loader remains the one place that reports malformed documents.
package yamlnode

import (
	"iter"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"
)

// Pairs iterates over the keys and values of a mapping.
func Pairs(n *yaml.Node) iter.Seq2[*yaml.Node, *yaml.Node] {
	return func(yield func(key, value *yaml.Node) bool) {
		for i := 0; IsMapping(n) && i+1 < len(n.Content); i += 2 {
			if !yield(n.Content[i], n.Content[i+1]) {
				return
			}
		}
	}
}

// Items returns the items of a sequence, or a scalar as its only item.
func Items(n *yaml.Node) []*yaml.Node {
	switch {
	case IsScalar(n):
		return []*yaml.Node{n}
	case n != nil && n.Kind == yaml.SequenceNode:
		return n.Content
	}
	return nil
}

// Get returns the value at a path of keys, or nil.
func Get(n *yaml.Node, path ...string) *yaml.Node {
	for _, key := range path {
		i := index(n, key)
		if i < 0 {
			return nil
		}
		n = n.Content[i+1]
	}
	return n
}

func index(n *yaml.Node, key string) int {
	for i := 0; IsMapping(n) && i+1 < len(n.Content); i += 2 {
		if n.Content[i].Value == key {
			return i
		}
	}
	return -1
}

// Set adds or replaces a key of a mapping. A null becomes a mapping first.
func Set(n *yaml.Node, key string, value *yaml.Node) {
	if IsNull(n) {
		*n = *Mapping(n.Line)
	}
	if i := index(n, key); i >= 0 {
		n.Content[i+1] = value
	} else if IsMapping(n) {
		n.Content = append(n.Content, String(key, value.Line), value)
	}
}

// Child returns the value of a key, and adds an empty mapping if there is none.
func Child(n *yaml.Node, key string) *yaml.Node {
	child := Get(n, key)
	if child == nil {
		child = Mapping(n.Line)
		Set(n, key, child)
	}
	return child
}

// Delete removes a key from a mapping and returns its value, or nil.
func Delete(n *yaml.Node, key string) *yaml.Node {
	i := index(n, key)
	if i < 0 {
		return nil
	}
	value := n.Content[i+1]
	n.Content = slices.Delete(n.Content, i, i+2)
	return value
}

// Text returns the value of a scalar, or "".
func Text(n *yaml.Node) string {
	if !IsScalar(n) {
		return ""
	}
	return n.Value
}

// IsMapping reports whether n is a mapping.
func IsMapping(n *yaml.Node) bool { return n != nil && n.Kind == yaml.MappingNode }

// IsNull reports whether n is an explicit or empty null.
func IsNull(n *yaml.Node) bool { return n != nil && n.ShortTag() == "!!null" }

// IsScalar reports whether n is a scalar other than null.
func IsScalar(n *yaml.Node) bool { return n != nil && n.Kind == yaml.ScalarNode && !IsNull(n) }

// IsTrue reports whether n is one of the words that Compose accepts for true.
func IsTrue(n *yaml.Node) bool {
	return slices.Contains([]string{"true", "y", "yes", "on"}, strings.ToLower(Text(n)))
}

// String returns a string node.
func String(value string, line int) *yaml.Node {
	return &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: value, Line: line}
}

// Mapping returns an empty mapping.
func Mapping(line int) *yaml.Node {
	return &yaml.Node{Kind: yaml.MappingNode, Tag: "!!map", Line: line}
}

// Sequence returns a sequence.
func Sequence(line int, items ...*yaml.Node) *yaml.Node {
	return &yaml.Node{Kind: yaml.SequenceNode, Tag: "!!seq", Content: items, Line: line}
}
