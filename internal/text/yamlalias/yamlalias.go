// Package yamlalias bounds the bytes that YAML aliases expand to. The YAML
// libraries bound only the number of values.
package yamlalias

import (
	"fmt"
	"strings"

	"go.yaml.in/yaml/v4"
)

// MaxBytes is what the aliases of one input may add to it: as much as a stack may have.
const MaxBytes = 8 << 20

// ErrTooLarge is the error of [Budget.Spend].
var ErrTooLarge = fmt.Errorf("more than %d MiB after expanding YAML aliases: put large data in an image", MaxBytes>>20)

// Budget counts the aliases of the files that make up one input. The zero value is ready for use.
type Budget struct{ spent int }

// Check is [Budget.Spend] for an input of one file.
func Check(text string) error { return new(Budget).Spend(text) }

// Spend counts what the aliases in the documents of text expand to, without expanding them. It
// ends at a syntax error, which it leaves to the caller's parser to report.
func (b *Budget) Spend(text string) error {
	if !strings.Contains(text, "&") || !strings.Contains(text, "*") {
		return nil
	}
	decoder := yaml.NewDecoder(strings.NewReader(text))
	m := measurer{}
	for b.spent <= MaxBytes {
		var document yaml.Node
		if decoder.Decode(&document) != nil {
			return nil //nolint:nilerr // the end of text, or a syntax error
		}
		b.spent += m.aliased(&document)
	}
	return ErrTooLarge
}

// tooLarge caps all sums, which would otherwise overflow.
const tooLarge = MaxBytes + 1

// measurer has the expanded sizes of anchors.
type measurer map[*yaml.Node]int

// aliased returns the expanded size of the aliases at and below n.
func (m measurer) aliased(n *yaml.Node) (size int) {
	if n.Alias != nil {
		return m.expanded(n.Alias)
	}
	for _, child := range n.Content {
		size = min(size+m.aliased(child), tooLarge)
	}
	return size
}

// expanded returns the size of n with its aliases expanded.
func (m measurer) expanded(n *yaml.Node) int {
	if n.Alias != nil {
		n = n.Alias
	}
	if size, known := m[n]; known {
		return size
	}
	if n.Anchor != "" {
		m[n] = 0 // every parser refuses an anchor that contains its own alias
	}
	size := len(n.Value) + len(n.Content)
	for _, child := range n.Content {
		size = min(size+m.expanded(child), tooLarge)
	}
	if n.Anchor != "" {
		m[n] = size
	}
	return size
}
