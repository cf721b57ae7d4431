package compose

import (
	"cmp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v4"

	"shoal/core/specdiff"
)

// comparison collects the differences between two compose files. It masks their nodes in place.
type comparison struct {
	mask  specdiff.Masker
	lines []specdiff.Line
	err   error
}

func (c *comparison) mappings(indent string, before, after *yaml.Node) {
	var keys []string
	pairs := map[string][2]*yaml.Node{}
	for side, mapping := range []*yaml.Node{before, after} {
		for entry := range slices.Chunk(mapping.Content, 2) {
			key := entry[0].Value
			pair, isKnown := pairs[key]
			if !isKnown {
				keys = append(keys, key)
			}
			pair[side] = entry[1]
			pairs[key] = pair
		}
	}
	isMapping := func(n *yaml.Node) bool { return n != nil && n.Kind == yaml.MappingNode }
	for _, key := range keys {
		switch pair := pairs[key]; {
		case sameNode(pair[0], pair[1]):
		case isMapping(pair[0]) && isMapping(pair[1]):
			c.add(' ', indent, c.mask.Text(key)+":")
			start := len(c.lines)
			c.mappings(indent+"  ", pair[0], pair[1])
			if isOnlyReordered := len(c.lines) == start; isOnlyReordered {
				c.lines = c.lines[:start-1]
			}
		default:
			c.replace(indent, c.entryLines(key, pair[0]), c.entryLines(key, pair[1]))
		}
	}
}

func sameNode(a, b *yaml.Node) bool {
	return a != nil && b != nil && a.Tag == b.Tag && a.Value == b.Value && slices.EqualFunc(a.Content, b.Content, sameNode)
}

// entryLines returns a key of a mapping with its masked value, or nothing if that is nil.
func (c *comparison) entryLines(key string, value *yaml.Node) []string {
	if value == nil {
		return nil
	}
	entry := &yaml.Node{Kind: yaml.MappingNode, Content: []*yaml.Node{{Kind: yaml.ScalarNode, Value: key}, value}}
	maskNode(c.mask, entry)
	text, err := encodeNode(entry)
	c.err = cmp.Or(c.err, err)
	return strings.Split(strings.TrimSuffix(text, "\n"), "\n")
}

// replace leaves the equal first and last lines unmarked, unless only hidden values differ.
func (c *comparison) replace(indent string, before, after []string) {
	var head, tail int
	if shorter := min(len(before), len(after)); !slices.Equal(before, after) {
		for head < shorter && before[head] == after[head] {
			head++
		}
		for head+tail < shorter && before[len(before)-1-tail] == after[len(after)-1-tail] {
			tail++
		}
	}
	c.add(' ', indent, before[:head]...)
	c.add('-', indent, before[head:len(before)-tail]...)
	c.add('+', indent, after[head:len(after)-tail]...)
	c.add(' ', indent, after[len(after)-tail:]...)
}

func (c *comparison) add(sign byte, indent string, lines ...string) {
	for _, line := range lines {
		c.lines = append(c.lines, specdiff.Line{Sign: sign, Value: indent + line})
	}
}
